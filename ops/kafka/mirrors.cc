#include "ops/kafka/mirrors.h"

#include "common/text/connect_marks.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {

bool is_compacted(const std::vector<TopicSetting>& settings) {
  const TopicSetting* const policy = find_named(settings, "cleanup.policy");
  return policy != nullptr && policy->value.find("compact") != std::string::npos;
}

Result<std::string> mirroring_source(Cluster& cluster, const std::string& topic, std::int64_t offsets_max) {
  auto ranges = TAKE(ranges_since(cluster, topic, at_start));
  std::string source;
  const Reader::Visit find = [&](const EventView& record) {
    source = record.header(text::mirror_header);
    return source.empty();
  };
  Reader reader(cluster);
  for (Range& range : ranges) {
    range.from = std::max(range.from, range.to - offsets_max);
    while (source.empty() && range.size() > 0) TRY(reader.read_retrying(topic, range, find));
  }
  return source;
}

}  // namespace edgelog::ops
