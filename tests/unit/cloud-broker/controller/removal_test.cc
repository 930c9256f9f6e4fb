#include "cloud-broker/controller/removal.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/support/hex.h"

namespace edgelog::broker {
namespace {

class Removal : public ::testing::Test {
 protected:
  void create(const NewTopic& topic) { controller.replay(*controller.create(topic, Uuid{std::byte{7}}).record); }
  void leave(int node) { controller.replay(BrokerRecord{NodeId{node}, Membership::leaving}); }
  // Plans, and lets each of those moves end. Returns their number.
  std::size_t drain_some(std::size_t moving_max) {
    for (const TopicRecord& record : plan_drain(controller, healthy, moving_max)) controller.replay(record);
    EXPECT_TRUE(plan_drain(controller, healthy, moving_max).empty());
    std::vector<Settled> reports;
    const Topic& topic = *controller.find("doors");
    for (const auto& [index, move] : topic.moves)
      if (move.under_way()) reports.push_back({topic.id, index, move.change});
    for (const TopicRecord& record : controller.settle(reports)) controller.replay(record);
    return reports.size();
  }

  Controller controller{{.nodes = {NodeId{1}, NodeId{2}, NodeId{3}, NodeId{4}, NodeId{5}}}};
  const ClusterCondition healthy{[](NodeId) { return std::string(); },
                                 [](const Uuid&, PartitionIndex) { return true; }};
};

TEST_F(Removal, MovesAFewPartitionsAtATimeAndSpreadsTheirLeaders) {
  create({"doors", 30});
  leave(4);
  leave(5);
  EXPECT_EQ(drain_some(20), 20U);
  EXPECT_FALSE(drained(controller, NodeId{4}));
  EXPECT_EQ(drain_some(20), 10U);
  EXPECT_TRUE(drained(controller, NodeId{4}) && drained(controller, NodeId{5}));
  std::map<int, int> leads;
  for (const auto& replicas : controller.find("doors")->replicas) {
    EXPECT_EQ(replicas.size(), 3U);
    ++leads[replicas.front().value()];
  }
  EXPECT_EQ(leads, (std::map<int, int>{{1, 10}, {2, 10}, {3, 10}}));
}

TEST_F(Removal, KeepsTheNumberOfReplicasWhereItCan) {
  create({"doors", 20, 3});
  leave(2);
  EXPECT_EQ(drain_some(100), 12U);
  std::map<int, int> keeps;
  for (const auto& replicas : controller.find("doors")->replicas)
    for (const NodeId node : replicas) ++keeps[node.value()];
  EXPECT_EQ(keeps.size(), 4U);
  for (const auto& [node, count] : keeps) EXPECT_NEAR(count, 15, 2) << "broker " << node;
}

TEST_F(Removal, NewTopicsAvoidABrokerThatLeaves) {
  leave(3);
  EXPECT_EQ(controller.create({"doors", 1, 5}, {}).error, wire::ErrorCode::invalid_replication_factor);
  create({"doors", 10});
  EXPECT_TRUE(drained(controller, NodeId{3}));
}

TEST_F(Removal, IsRefusedForUnknownBrokersAndForMoreReplicasInSyncThanRemain) {
  create({"doors", 1, 5, {{"min.insync.replicas", "4"}}});
  EXPECT_EQ(refuse_removal(controller, {NodeId{5}}, healthy), std::nullopt);
  EXPECT_EQ(refuse_removal(controller, {NodeId{9}}, healthy), "Broker 9 is not in the setting `cluster`.");
  EXPECT_EQ(refuse_removal(controller, {NodeId{4}, NodeId{5}}, healthy),
            "Topic doors has min.insync.replicas=4, but only 3 brokers would remain. Lower it first.");
}

TEST_F(Removal, RecordsKeepTheirBytesAndNeverLeaveFewerThanThree) {
  const MetadataRecord record = BrokerRecord{NodeId{3}, Membership::removed};
  const EncodedMetadata encoded = encode(record);
  EXPECT_EQ(testing::to_hex(encoded.key) + " " + testing::to_hex(*encoded.value), "0106000133 0102");
  EXPECT_EQ(decode_metadata(encoded.key, Bytes(*encoded.value)), record);
  Controller three({.nodes = {NodeId{1}, NodeId{2}, NodeId{3}}});
  three.replay(record);
  EXPECT_EQ(three.brokers().size(), 3U);
}

}  // namespace
}  // namespace edgelog::broker
