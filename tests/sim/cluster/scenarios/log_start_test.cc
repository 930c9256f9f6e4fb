#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {
namespace {

using wire::ErrorCode;
using LogStart = OnePartition;

TEST_F(LogStart, FollowersOfAnIdleTopicDeleteWhatHasExpired) {
  create("5000");
  write(10);
  cluster.pass(seconds(15));
  for (Node* const node : {first, second, third}) {
    EXPECT_EQ(log(node).log_start(), Offset{10});
    EXPECT_EQ(log(node).size_bytes(), 0U);
  }
}

TEST_F(LogStart, DeletedRecordsDoNotReturnWithALeaderThatMissedTheDeletion) {
  create();
  write(10);
  cluster.pass(seconds(1));
  second->kill(true);
  ASSERT_EQ(delete_before(Offset{7}), ErrorCode::none);
  first->kill(true);
  third->kill(true);
  second->weather.turn_max = milliseconds(10);  // it stands when `third` has connected too, and can answer
  second->start();
  third->start();
  cluster.pass(seconds(5));
  EXPECT_EQ(leader(), second);
  EXPECT_EQ(log(second).log_start(), Offset{7});
}

TEST_F(LogStart, ADeletionIsNotConfirmedWithoutAMajority) {
  create();
  write(10);
  second->kill(false);
  third->kill(false);
  EXPECT_EQ(delete_before(Offset{7}), ErrorCode::not_leader_or_follower);
}

TEST_F(LogStart, ADeletionFreesTheDiskOfAFollowerThatCannotAppend) {
  create();
  write(200);
  cluster.pass(seconds(3));
  third->fill_disk(100'000);  // less than its reserve
  write(1);
  cluster.pass(seconds(3));
  ASSERT_EQ(log(third).end(), Offset{200});
  ASSERT_EQ(delete_before(Offset{201}), ErrorCode::none);
  cluster.pass(seconds(10));
  EXPECT_EQ(log(third).end(), Offset{201});
  EXPECT_FALSE(third->shard().store().full());
}

// Its directory was created for the skip, and only the journal had reached the disk.
TEST_F(LogStart, AFollowerWithoutFilesSurvivesAPowerCutWhileItSkips) {
  create();
  third->kill(false);
  write(20);
  ASSERT_EQ(delete_before(Offset{15}), ErrorCode::none);
  cluster.pass(seconds(5));
  third->start();
  for (int i = 0; i < 500'000 && log(third).log_start() == Offset{0}; ++i) cluster.pass(microseconds(10));
  third->kill(true);
  third->start();
  EXPECT_EQ(log(third).damage(), "");
  EXPECT_TRUE(log(third).vote_floor().set);
}

// `third` was down while the others wrote records and deleted them.
class BehindLogStart : public OnePartition {
 protected:
  void SetUp() override {
    create();
    write(2);
    third->kill(false);
    ASSERT_EQ(produce(missed).base_offset, Offset{2});
    write(17);
    ASSERT_EQ(delete_before(Offset{15}), ErrorCode::none);
    cluster.pass(seconds(5));
    ASSERT_GT(log(first).kept_from(), Offset{3});
  }
  const testing::BatchSpec missed{.producer = ProducerId{7}, .epoch = 0, .sequence = 0};
};

TEST_F(BehindLogStart, AFollowerReturnsWhileAnotherBrokerIsDead) {
  second->kill(false);
  cluster.pass(seconds(10));
  third->start();
  cluster.pass(seconds(5));
  write(1);

  first->kill(false);
  second->start();
  cluster.pass(seconds(5));
  ASSERT_EQ(leader(), third);
  EXPECT_EQ(log(third).log_start(), Offset{15});
  EXPECT_EQ(produce(missed).base_offset, Offset{2}) << "a retry of a deleted batch is still a duplicate";
  EXPECT_EQ(log(third).end(), Offset{21});
}

TEST_F(BehindLogStart, AFollowerReturnsWhileAnotherBrokerIsEmpty) {
  second->kill(true);
  second->lose_disk();
  second->start();
  cluster.pass(seconds(10));
  third->start();
  cluster.pass(seconds(10));
  write(1);
  for (Node* const node : {second, third}) EXPECT_FALSE(node->cluster().observes());
}

TEST_F(BehindLogStart, AFollowerStillVotesAfterPowerCutsInTheMiddle) {
  second->kill(false);
  third->start();
  for (int i = 0; i < 100'000 && log(third).log_start() == Offset{0}; ++i) cluster.pass(microseconds(100));
  for (int cut = 0; cut < 2; ++cut) {  // the floor comes from the journal, then from the checkpoint
    for (Node* const node : {first, third}) node->kill(true);
    for (Node* const node : {first, third}) node->start();
    ASSERT_TRUE(log(third).vote_floor().set);
  }
  cluster.reconnect();
  cluster.pass(seconds(10));
  write(1);
}

}  // namespace
}  // namespace edgelog::sim::cluster
