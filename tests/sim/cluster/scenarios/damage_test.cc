// Disks that change what they hold.
#include "cloud-broker/partition/partition_log.h"
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {

namespace {

class Damage : public OnePartition {
 protected:
  void SetUp() override {
    create();
    write(10);
    cluster.pass(seconds(2));
  }
  std::string segment(Node* node, std::size_t number) {
    const auto& files = log(node).log();
    return files.segment_path(files.segments()[number].info);
  }
  void rot(Node* node, std::size_t number) {
    node->disk().flip_bit(segment(node, number), 500, 1);
    forget_recent_batches(node);
  }
  void forget_recent_batches(Node* node) {
    log(node).set_leading(false);
    log(node).set_leading(node == leader());
  }
  void find_damage(Node* node, std::int64_t at) { ASSERT_NE(log(node).read(Offset{at}, 1, true, Offset{10}).error, 0); }
};

TEST_F(Damage, TheWholeReplicaLeadsWhileAnotherBrokerIsReplaced) {
  rot(first, 1);
  replace_disk(second);
  cluster.pass(seconds(5));
  EXPECT_EQ(leader(), third);
  write(1);
  expect_whole({first, second, third}, 11);
}

TEST_F(Damage, ALeaderThatCannotReadASectorIsRepairedWithoutWaitingForTheScrub) {
  first->disk().fail_reads(segment(first, 1));
  forget_recent_batches(first);
  find_damage(first, 2);
  cluster.pass(seconds(2));
  EXPECT_NE(leader(), first);
  expect_whole({first, second, third}, 10);
}

TEST_F(Damage, TwoDamagedReplicasKeepTheirVotesThroughACrash) {
  third->kill(false);
  rot(first, 1);
  rot(second, 2);
  find_damage(first, 2);
  find_damage(second, 4);
  cluster.pass(seconds(2));
  for (Node* const node : {first, second}) node->kill(false);
  for (Node* const node : {first, second, third}) node->start();
  cluster.pass(seconds(5));
  write(1);
  expect_whole({first, second, third}, 11);
}

TEST_F(Damage, FoundAtAStartItIsRepairedWhileABrokerIsDown) {
  const std::string lost = segment(first, 1);
  first->kill(false);
  third->kill(false);
  first->disk().lose_file(lost);
  first->start();
  cluster.pass(seconds(5));
  write(1);
  expect_whole({first, second}, 11);
}

class DamageOfTwo : public Damage {
  void SetUp() override {
    create("-1", 2);
    write(10);
    cluster.pass(seconds(2));
  }
};

TEST_F(DamageOfTwo, TheWholeReplicaLeadsThoughTheOtherHadUncommittedRecords) {
  Node* const follower = second->shard().store().find(id) != nullptr ? second : third;
  follower->kill(false);
  ASSERT_NE(send(first, {}).topics.at(0).partitions.at(0).error_code, wire::ErrorCode::none);
  ASSERT_EQ(log(first).flushed(), Offset{11});
  const std::string lost = segment(first, 1);
  first->kill(false);
  first->disk().lose_file(lost);
  first->start();
  follower->start();
  cluster.pass(seconds(20));  // until the preferred replica leads again
  cluster.reconnect();
  write(1);
  expect_whole({first, follower}, 11);
}

// The follower's disk is replaced, and the leader dies once it has sent the records, but not yet its producers. So the
// follower gets its vote back with a floor (R8).
class UnfinishedCopy : public DamageOfTwo {
 protected:
  void copy_until_floor(int records) {
    follower = second->shard().store().find(id) != nullptr ? second : third;
    ASSERT_EQ(produce({.producer = ProducerId{7}, .epoch = 0, .sequence = 0}).base_offset, Offset{10});
    write(2 + records);
    ASSERT_EQ(delete_before(Offset{13}), wire::ErrorCode::none);
    replace_disk(follower);
    ASSERT_TRUE(passes_until([&](const auto& copy) { return copy.end() == Offset{13 + records}; }));
    first->kill(false);
    cluster.pass(seconds(5));
    follower->kill(false);
    follower->start();
    first->start();
    ASSERT_TRUE(passes_until([](const auto& copy) { return copy.vote_floor().set; }));
  }
  bool passes_until(const std::function<bool(const edgelog::broker::Partition&)>& done) {
    for (int step = 0; step < 200'000; ++step) {
      if (const auto* const copy = follower->shard().store().find(id); copy != nullptr && done(*copy)) return true;
      cluster.pass(microseconds(100));
    }
    return false;
  }
  void expect_leaders_producers() {
    cluster.pass(seconds(10));
    EXPECT_FALSE(follower->cluster().observes());
    EXPECT_EQ(log(follower).log().producers().snapshot(), log(first).log().producers().snapshot());
  }
  Node* follower = nullptr;
};

TEST_F(UnfinishedCopy, IsNotTakenForDamagedAtTheNextStart) {
  copy_until_floor(1);
  first->kill(false);
  cluster.pass(seconds(1));
  follower->kill(true);
  follower->start();
  EXPECT_EQ(log(follower).damage(), "");
  first->start();
  expect_leaders_producers();
}

TEST_F(UnfinishedCopy, GetsTheProducersOfDeletedRecordsThoughItHasASnapshot) {
  copy_until_floor(5);
  ASSERT_TRUE(log(follower).remembers(Offset{13}));
  expect_leaders_producers();
}

// The checksum of a batch does not cover its leader epoch.
TEST_F(Damage, AFlippedEpochBelowTheCheckpointMakesNoReplicaTheOnlyVoter) {
  constexpr std::uint64_t second_byte_of_epoch = 13;
  const LeaderEpoch before = log(third).term();
  const std::string last = segment(third, log(third).log().segments().size() - 1);
  third->kill(true);
  third->disk().flip_bit(last, second_byte_of_epoch, 7);
  third->start();
  cluster.pass(seconds(5));
  EXPECT_LT(log(third).term().value(), before.value() + 10);
  write(1);
  expect_whole({first, second, third}, 11);
}

TEST_F(Damage, ADamagedReplicaElectsNobodyWhoLacksCommittedRecords) {
  third->kill(false);
  write(2);
  second->kill(false);
  rot(first, 1);
  find_damage(first, 2);
  cluster.pass(seconds(1));
  third->start();
  cluster.pass(seconds(10));
  EXPECT_THROW(leader(), std::runtime_error);
  EXPECT_TRUE(complains(third, "events-0"));
  second->start();
  cluster.pass(seconds(5));
  expect_whole({first, second, third}, 12);
}

TEST_F(Damage, DeletedRecordsDoNotReturnThroughTheVoteOfADamagedReplica) {
  third->kill(false);
  ASSERT_EQ(delete_before(Offset{5}), wire::ErrorCode::none);
  second->kill(false);
  rot(first, 1);
  find_damage(first, 6);
  third->start();
  cluster.pass(seconds(5));
  ASSERT_EQ(leader(), third);
  EXPECT_EQ(log(third).log_start(), Offset{5});
}

TEST_F(Damage, ARepairThatCrashesAtAnyStepKeepsTheProducersOfDeletedRecords) {
  ASSERT_EQ(produce({.producer = ProducerId{7}, .epoch = 0, .sequence = 0}).base_offset, Offset{10});
  write(5);
  ASSERT_EQ(delete_before(Offset{13}), wire::ErrorCode::none);
  int crashes = 0;
  for (std::uint64_t effects = 1; effects < 45; ++effects) {
    log(second).log().failed({Code::corrupt, "a bad sector"});
    second->die_within(effects);
    cluster.pass(seconds(1));
    if (second->running())
      second->kill(true);
    else
      ++crashes;
    second->die_within(0);
    second->start();
    ASSERT_EQ(log(second).damage().find("snapshot"), std::string::npos) << effects;
    cluster.pass(seconds(3));
    ASSERT_FALSE(second->cluster().observes()) << effects;
    ASSERT_EQ(log(second).end(), Offset{16});
    ASSERT_EQ(log(second).log().producers().snapshot(), log(first).log().producers().snapshot()) << effects;
  }
  EXPECT_GT(crashes, 10);
}

TEST_F(Damage, TheScrubRepairsWhatNobodyReads) {
  rot(second, 1);
  third->disk().flip_bit(segment(third, 4), 14, 1);  // the leader epoch, which no checksum covers
  cluster.pass(seconds(20));
  EXPECT_EQ(first->cluster().metrics().scrub_passes.value(), 1U);
  expect_whole({first, second, third}, 10);
}

// The active segment keeps its deleted records, and a start reads them.
TEST_F(Damage, TheScrubRepairsASegmentBelowLogStart) {
  ASSERT_EQ(delete_before(Offset{9}), wire::ErrorCode::none);
  cluster.pass(seconds(2));
  ASSERT_EQ(log(second).log_start(), Offset{9});
  ASSERT_LT(log(second).log().segments().front().info.base, Offset{9});
  rot(second, 0);
  cluster.pass(seconds(20));
  ASSERT_EQ(second->cluster().metrics().scrub_passes.value(), 1U);
  second->kill(true);
  second->start();
  EXPECT_EQ(log(second).damage(), "");
}

}  // namespace

}  // namespace edgelog::sim::cluster
