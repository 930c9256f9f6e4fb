#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {
namespace {

class Health : public OnePartition {
 protected:
  void SetUp() override { create(); }
  static const edgelog::broker::cluster::HealthMetrics& metrics(Node* node) { return node->cluster().metrics().health; }
  std::set<NodeId> in_sync(const Node* asked) {
    const auto nodes = describe(*asked).partitions.at(0).isr_nodes;
    return {nodes.begin(), nodes.end()};
  }
};

TEST_F(Health, EveryBrokerReportsAReachableFollowerThatFallsBehind) {
  third->fill_disk(0);
  write(50);
  cluster.pass(seconds(7));
  for (Node* const node : {first, second, third}) EXPECT_EQ(in_sync(node), (std::set{first->id(), second->id()}));
  EXPECT_EQ(metrics(first).under_replicated.value(), 1);
  EXPECT_EQ(metrics(first).peers.at(third->id()).up.value(), 1);
  EXPECT_EQ(metrics(third).lagging.value(), 1);
  EXPECT_EQ(metrics(third).lag_bytes.value(), log(first).size_bytes());

  third->empty_disk();
  cluster.pass(seconds(4));
  for (Node* const node : {first, second, third}) {
    EXPECT_EQ(in_sync(node).size(), 3U);
    EXPECT_EQ(metrics(node).under_replicated.value(), 0);
    EXPECT_EQ(metrics(node).lag_bytes.value(), 0);
  }
}

TEST_F(Health, FollowersAreOutOfSyncWhileNeitherCanAppend) {
  second->fill_disk(0);
  third->fill_disk(0);
  EXPECT_EQ(produce({}).error_code, wire::ErrorCode::request_timed_out);
  cluster.pass(seconds(3));
  EXPECT_EQ(in_sync(first), std::set{first->id()});
}

TEST_F(Health, BusyFollowersStayInSync) {
  for (int i = 0; i < 200; ++i) {
    write(1);
    ASSERT_EQ(metrics(first).under_replicated.value(), 0);
    cluster.pass(milliseconds(40));
  }
}

TEST_F(Health, ANewLeaderCountsWhatTheDeadOneMisses) {
  write(20);
  first->kill(false);
  cluster.pass(seconds(2));
  write(10);
  cluster.pass(seconds(10));
  const auto& dead = metrics(leader()).peers.at(first->id());
  EXPECT_EQ(dead.up.value(), 0);
  EXPECT_GE(dead.unreachable_seconds.value(), 11);
  EXPECT_EQ(dead.lag_bytes.value() / record_bytes, 10);

  second->kill(false);
  cluster.pass(seconds(5));
  EXPECT_EQ(metrics(third).led.value(), 0);
  EXPECT_EQ(metrics(third).leaderless.value(), 2);  // with the metadata
}

TEST_F(Health, NewClientsKeepADeadBrokerForLongerThanTheyCacheACoordinator) {
  const auto listed = [this](wire::Version version) {
    return cluster.call<wire::MetadataResponse>(*first, wire::MetadataRequest{}, version).brokers.size();
  };
  third->kill(false);
  cluster.pass(seconds(16));
  EXPECT_EQ(listed(12), 2U);
  EXPECT_EQ(listed(13), 3U);
  cluster.pass(seconds(6));
  EXPECT_EQ(listed(13), 2U);
}

TEST_F(Health, AFollowerNamesTheLeaderToAProducer) {
  const wire::ProduceResponse response = send(second, {});
  const Produced& answer = response.topics.at(0).partitions.at(0);
  EXPECT_EQ(answer.error_code, wire::ErrorCode::not_leader_or_follower);
  EXPECT_EQ(answer.current_leader, (Produced::Leader{first->id(), log(first).leader_epoch()}));
  EXPECT_EQ(response.node_endpoints.at(0).host, std::to_string(first->machine()));
}

}  // namespace
}  // namespace edgelog::sim::cluster
