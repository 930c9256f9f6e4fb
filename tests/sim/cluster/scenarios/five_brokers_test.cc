#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {

namespace {

class FiveBrokers : public OnePartition {
 protected:
  FiveBrokers() : OnePartition(5) {}
};

TEST_F(FiveBrokers, TwoMayDieAndLoseTheirDisks) {
  create("-1", -1);
  write(3);
  for (Node* const node : {first, second}) node->kill(false);
  cluster.pass(seconds(2));
  write(1);
  for (Node* const node : {first, second}) replace_disk(node);
  cluster.pass(seconds(3));
  expect_whole({first, second, third}, 4);
}

TEST_F(FiveBrokers, ALeaderResignsBeforeItsTwoFollowersReplaceIt) {
  create();
  for (Node* const node : {second, third}) {
    cluster.net().cut(first->machine(), node->machine());
    cluster.net().cut(node->machine(), first->machine());
  }
  cluster.pass(milliseconds(1200));
  EXPECT_EQ(first->cluster().leading(id), edgelog::broker::Leading::no);
  EXPECT_TRUE(first->cluster().certain());
  cluster.pass(seconds(2));
  write(1);
}

}  // namespace

}  // namespace edgelog::sim::cluster
