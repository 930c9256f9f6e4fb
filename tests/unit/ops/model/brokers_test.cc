#include <gtest/gtest.h>

#include "ops/model/alerts.h"
#include "ops/model/drain.h"

namespace edgelog::ops {
namespace {

std::string disk_alert(std::int64_t free_bytes, std::int64_t full_in_ms) {
  Snapshot snapshot;
  snapshot.nodes.push_back(
      {.id = NodeId{1}, .online = true, .log_bytes = 0, .disk_free_bytes = free_bytes, .disk_full_in_ms = full_in_ms});
  const std::vector<Alert> alerts = alerts_of(snapshot);
  return alerts.empty() ? "" : alerts[0].kind + ": " + alerts[0].detail;
}

TEST(BrokerAlerts, ADiskIsNamedTwoWeeksBeforeItIsFull) {
  constexpr std::int64_t day_ms = 86'400'000, gib = 1 << 30;
  EXPECT_EQ(disk_alert(500 * gib, unknown), "");
  EXPECT_EQ(disk_alert(500 * gib, 15 * day_ms), "");
  EXPECT_TRUE(disk_alert(500 * gib, 13 * day_ms).ends_with("free, 13 days left at the present rate)"));
  EXPECT_TRUE(disk_alert(gib / 2, unknown).starts_with("disk: "));
  EXPECT_TRUE(disk_alert(1 << 20, 0).starts_with("disk_full: "));
}

TEST(Drain, EachBrokerThatStaysGetsWhatItLacks) {
  const auto on = [](std::vector<NodeId> replicas, std::int64_t bytes) {
    return Partition{.replicas = std::move(replicas), .bytes = bytes};
  };
  const NodeId one{1}, two{2}, three{3}, four{4};
  const Topic topic{.partitions = {on({one, two, four}, 100), on({one, two, three}, 7), on({one, two, three, four}, 9),
                                   on({four}, 30)}};
  const Drain drain = drain_of({{one}, {two}, {three}, {four}}, {topic}, {four});
  EXPECT_EQ(drain.replicas, 3);
  EXPECT_EQ(drain.fewer_replicas, 1);
  EXPECT_EQ(drain.arrives, (std::map<NodeId, std::int64_t>{{one, 10}, {two, 10}, {three, 110}}));
}

}  // namespace
}  // namespace edgelog::ops
