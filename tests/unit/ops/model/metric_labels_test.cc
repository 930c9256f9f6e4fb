#include <gtest/gtest.h>

#include <set>

#include "common/text/strings.h"
#include "ops/model/metrics.h"

namespace edgelog::ops {
namespace {

TEST(MetricLabels, GroupsWhoseNamesLookAlikeStayApart) {
  Snapshot snapshot;
  snapshot.at_ms = 0;
  for (const char* name : {"a\nb", R"(a\nb)", "a\tb", R"(a\tb)", "a\n\t", "a\n\\t", "a\xff", R"(a\xff)"})
    snapshot.groups.push_back({name, "empty"});
  std::set<std::string> series;
  for (const std::string& line : text::split(metrics_text(snapshot), '\n'))
    if (line.starts_with("kafka_consumergroup_members{")) series.insert(line);
  EXPECT_EQ(series.size(), snapshot.groups.size());
  EXPECT_TRUE(series.contains(R"(kafka_consumergroup_members{consumergroup="a\\nb"} 0)"))
      << "a plain name is unchanged";
}

}  // namespace
}  // namespace edgelog::ops
