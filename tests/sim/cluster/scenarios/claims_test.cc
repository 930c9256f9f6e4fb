#include "cloud-broker/cluster/claim.h"
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {

namespace {

using Claims = OnePartition;

TEST_F(Claims, ABrokerThatJoinsSlowlyKnowsTheLeadersOfPartitionsItLacks) {
  create("-1", 1);
  second->weather.hung = true;
  replace_disk(second);
  cluster.pass(milliseconds(1500));
  second->weather.hung = false;
  EXPECT_EQ(second->cluster().leader(id).node, first->id());
  cluster.pass(seconds(2));
  EXPECT_EQ(describe(*second).partitions.at(0).leader_id, first->id());
}

TEST_F(Claims, AForgottenClaimIsRepeated) {
  create("-1", 1);
  second->cluster().remove(id);
  ASSERT_EQ(second->cluster().leader(id).node, NodeId{-1});
  cluster.pass(seconds(6));
  EXPECT_EQ(describe(*second).partitions.at(0).leader_id, first->id());
}

TEST(Claim, ALowerEpochWinsOnlyAfterTheHigherClaimExpires) {
  edgelog::broker::cluster::Claim claim{{NodeId{2}, LeaderEpoch{5}}, Instant{}};
  claim.update({{NodeId{1}, LeaderEpoch{4}}, Instant{} + seconds(1)});
  EXPECT_EQ(claim.leader.node, NodeId{2});
  claim.update({{NodeId{1}, LeaderEpoch{4}}, Instant{} + seconds(15)});
  EXPECT_EQ(claim.leader.node, NodeId{1});
}

}  // namespace

}  // namespace edgelog::sim::cluster
