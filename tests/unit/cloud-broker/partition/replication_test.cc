// What a replica's log needs beyond one that is alone: votes, markers without records, copies of a leader's bytes, and
// an end that is cut off.
#include <gtest/gtest.h>

#include "cloud-broker/partition/partition_log.h"
#include "common/record/check.h"
#include "tests/unit/cloud-broker/partition/replica_node.h"

namespace edgelog::broker {
namespace {

using testing::partition_id;
using testing::StoreWorld;
using testing::Survival;

TEST(Replication, AVoteSurvivesAnyEnd) {
  for (const bool power : {false, true}) {
    Node node;
    node.log().note_vote(LeaderEpoch{4}, NodeId{2});
    node.commit();
    node.restart(power);
    EXPECT_EQ(node.log().term(), LeaderEpoch{4});
    EXPECT_EQ(node.log().vote(), NodeId{2});
    node.restart(power);  // from the checkpoint that a start writes
    EXPECT_EQ(node.log().vote(), NodeId{2});
    node.log().note_vote(LeaderEpoch{5}, NodeId{-1});
    node.commit();
    node.append_records(0, 0);
    node.restart(power);
    EXPECT_EQ(node.log().term(), LeaderEpoch{5});
    EXPECT_EQ(node.log().vote(), NodeId{-1});
  }
}

TEST(Replication, MarkersWithoutRecordsAreKept) {
  Node node;
  node.log().begin_epoch(LeaderEpoch{1}, three);
  node.append_records(3, 0);
  node.log().begin_epoch(LeaderEpoch{2}, three);
  node.log().begin_epoch(LeaderEpoch{5}, three);
  EXPECT_EQ(node.log().flushed_position(), (LogPosition{LeaderEpoch{-1}, Offset{0}}));
  node.commit();
  const LogPosition position{LeaderEpoch{5}, Offset{3}};
  EXPECT_EQ(node.log().flushed_position(), position);
  for (const bool power : {false, true, true}) {
    node.restart(power);
    EXPECT_EQ(node.log().position(), position);
    ASSERT_EQ(node.log().epochs().size(), 3u);
    EXPECT_EQ(node.log().epochs()[1].voters, three);
    EXPECT_EQ(node.log().end_offset_for_epoch(LeaderEpoch{4}).epoch, LeaderEpoch{2});
    EXPECT_EQ(node.log().end_offset_for_epoch(LeaderEpoch{1}).end, Offset{3});
  }
}

// Bulk reaches its segment ahead of the round that tells of its epoch. Who votes in that epoch nobody could say.
TEST(Replication, ABatchIsCutIfItsMarkerWasLost) {
  Node node;
  node.log().begin_epoch(LeaderEpoch{1}, three);
  node.append_records(1, 0);
  node.commit();
  node.append_records(1, 1);
  node.store->end_of_turn();
  node.log().begin_epoch(LeaderEpoch{2}, three);
  node.append_records(1, 2, 3'010);
  node.store->end_of_turn();
  node.power_cut(Survival::everything);
  node.open();
  EXPECT_EQ(node.log().position(), (LogPosition{LeaderEpoch{1}, Offset{2}}));
  EXPECT_EQ(node.log().epochs().back().voters, three);
}

TEST(Replication, NothingIsCommittedUnlessSaidSo) {
  Node node;
  node.log().begin_epoch(LeaderEpoch{1}, three);
  node.append_records(4, 0);
  node.commit();
  EXPECT_EQ(node.log().flushed(), Offset{4});
  EXPECT_EQ(node.log().committed(), Offset{0});
  node.log().commit(Offset{2});
  node.idle_checkpoint();
  node.restart(false);
  EXPECT_EQ(node.log().end(), Offset{4});
  EXPECT_EQ(node.log().committed(), Offset{2});
}

TEST(Replication, AFollowerHoldsItsLeadersBytes) {
  Node leader, follower;
  std::int32_t sequence = 0;
  for (int epoch = 1; epoch < 6; ++epoch) {
    leader.log().begin_epoch(LeaderEpoch{epoch}, three);
    if (epoch == 3) continue;
    leader.append_records(9, sequence);
    sequence += 9;
    leader.commit();
    follower.follow(leader);
    if (epoch == 4) follower.restart(true);
  }
  EXPECT_EQ(follower.bytes(), leader.bytes());
  EXPECT_EQ(follower.log().log().producers().snapshot(), leader.log().log().producers().snapshot());
  EXPECT_GT(follower.log().segment_count(), 2u);
  follower.restart(true);
  EXPECT_EQ(follower.bytes(), leader.bytes());
  EXPECT_EQ(follower.log().position(), leader.log().position());
}

TEST(Replication, WhatDoesNotFollowIsRefused) {
  Node leader, follower;
  leader.log().begin_epoch(LeaderEpoch{1}, three);
  leader.append_records(3, 0);
  leader.commit();
  Buffer all = leader.bytes();
  EXPECT_EQ(follower.log().append_replicated(all, 0), 2) << "the marker is missing";
  follower.log().begin_epoch(LeaderEpoch{1}, three);
  Buffer flipped = all;
  flipped.back() ^= std::byte{1};
  EXPECT_EQ(follower.log().append_replicated(flipped, 0), 2);
  EXPECT_EQ(follower.log().append_replicated(Bytes(all).first(all.size() - 1), 0), 2);
  const Offset end = follower.log().end();
  EXPECT_EQ(follower.log().append_replicated(all, 0), 2) << "again from the beginning";
  EXPECT_EQ(follower.log().end(), end);
}

// A copy of a compacted log skips offsets.
TEST(Replication, OffsetsMayJumpInACopy) {
  Node leader, follower;
  leader.log().begin_epoch(LeaderEpoch{1}, three);
  leader.append_records(6, 0);
  leader.commit();
  follower.log().begin_epoch(LeaderEpoch{1}, three);
  Buffer all = leader.bytes(), copied;
  Bytes rest = all;
  for (int i = 0; const auto batch = record::next_batch(rest); ++i) {
    if (i % 2 == 0) continue;
    edgelog::append(copied, *batch);
    ASSERT_EQ(follower.log().append_replicated(*batch, 0), 0);
  }
  follower.commit();
  for (const bool power : {false, true}) {
    EXPECT_EQ(follower.bytes(), copied);
    follower.restart(power);
    EXPECT_EQ(follower.log().damage(), "");
    EXPECT_EQ(follower.log().end(), Offset{6});
  }
}

// Else a copy would have a marker before it reaches its offset, and cut others off there once it leads. And it would
// refuse what a producer sends again.
TEST(Replication, ACopyOfACompactedLogHasTheSameMarkersAndProducers) {
  TopicSettings compacted;
  compacted.cleanup_compact = true;
  compacted.segment_bytes = 2'000;
  Node leader, follower;
  leader.log().set_settings(compacted);
  testing::BatchSpec others, own;
  own.key = others.key = "the same";
  own.producer = ProducerId{7};
  own.epoch = 0;
  for (int epoch = 1; epoch < 5; ++epoch) {
    leader.log().begin_epoch(LeaderEpoch{epoch}, three);
    for (own.sequence = 7 * (epoch - 1); epoch < 4 && own.sequence < 7 * epoch; ++own.sequence)
      EXPECT_EQ(leader.append(leader.log(), own).error, 0);
    for (int i = 0; i < 30; ++i) EXPECT_EQ(leader.append(leader.log(), others).error, 0);
  }
  leader.commit();
  leader.log().commit(leader.log().end());
  leader.tick(seconds(60));
  leader.tick(seconds(60));
  EXPECT_GT(leader.store->metrics().compactions.value(), 0u);
  follower.follow(leader);
  EXPECT_TRUE(std::ranges::equal(follower.log().epochs(), leader.log().epochs()));
  EXPECT_EQ(follower.log().log().producers().snapshot(), leader.log().log().producers().snapshot());
}

class Truncation : public ::testing::TestWithParam<std::tuple<int, Survival>> {};

// The old leader of epoch 1 has six records more than the new one, which wrote others in epoch 2. Power fails after
// each effect in turn.
TEST_P(Truncation, TheOldEndNeverComesBack) {
  const auto& [records, survival] = GetParam();
  for (std::uint64_t dies_at = 1; dies_at < 40; ++dies_at) {
    Node leader, old;
    leader.log().begin_epoch(LeaderEpoch{1}, three);
    leader.append_records(records, 0);
    leader.commit();
    old.follow(leader);
    old.log().commit(old.log().end());
    if (dies_at % 2 == 0) old.idle_checkpoint();
    old.append_records(6, records, 700);
    old.commit();
    if (dies_at % 3 == 0) old.idle_checkpoint();
    leader.log().begin_epoch(LeaderEpoch{2}, three);
    leader.append_records(5, records, 700);
    leader.commit();

    std::uint64_t effects = 0;
    old.disk.on_operation([&](std::string_view, std::string_view) {
      if (++effects == dies_at) old.disk.freeze();
    });
    bool done = false;
    old.store->truncate(partition_id(1), {LeaderEpoch{1}, Offset{records}}, [&] { done = true; });
    old.commit();
    if (effects < dies_at) {
      ASSERT_TRUE(done);
      EXPECT_EQ(old.log().position(), (LogPosition{LeaderEpoch{1}, Offset{records}}));
      old.follow(leader);
      if (effects < dies_at) {
        EXPECT_EQ(old.bytes(), leader.bytes());
      }
    }
    old.disk.on_operation(nullptr);
    old.power_cut(survival);
    old.open();
    old.log().set_settings({.segment_bytes = 4'000});
    ASSERT_EQ(old.log().damage(), "") << dies_at;
    ASSERT_GE(old.log().end(), Offset{records}) << dies_at;
    const EpochEnd known = leader.log().end_offset_for_epoch(old.log().position().epoch);
    if (old.log().end() > known.end) {  // the truncation had not come to be
      old.store->truncate(partition_id(1), {known.epoch, known.end}, [] {});
      old.commit();
    }
    old.follow(leader);
    ASSERT_EQ(old.bytes(), leader.bytes()) << dies_at;
    ASSERT_EQ(old.log().log().producers().snapshot(), leader.log().log().producers().snapshot()) << dies_at;
    old.restart(true);
    ASSERT_EQ(old.bytes(), leader.bytes()) << dies_at;
  }
}

INSTANTIATE_TEST_SUITE_P(All, Truncation,
                         ::testing::Combine(::testing::Values(0, 4, 30),
                                            ::testing::Values(Survival::nothing, Survival::mixed)));

TEST(Replication, ATruncationWaitsUntilTheLogIsFlushed) {
  Node node;
  node.log().begin_epoch(LeaderEpoch{1}, three);
  node.append_records(4, 0);
  bool done = false;
  node.store->truncate(partition_id(1), {LeaderEpoch{1}, Offset{1}}, [&] { done = true; });
  EXPECT_FALSE(done);
  EXPECT_EQ(node.log().end(), Offset{4});
  node.commit();
  EXPECT_TRUE(done);
  EXPECT_EQ(node.log().end(), Offset{1});
  node.append_records(2, 1);  // the producer is where it was, too
  node.commit();
  EXPECT_EQ(node.log().flushed(), Offset{3});
}

// Else a start would do again, behind the truncation, what was decided about the end that it took.
TEST(Replication, WhatALaterEpochWroteGoesThoughTheLeadersOwnReachesFurther) {
  Node node;
  node.log().begin_epoch(LeaderEpoch{1}, three);
  node.append_records(2, 0);
  node.log().begin_epoch(LeaderEpoch{2}, three);
  node.append_records(3, 2);
  node.commit();
  node.store->truncate(partition_id(1), {LeaderEpoch{1}, Offset{4}}, [] {});
  node.commit();
  EXPECT_EQ(node.log().position(), (LogPosition{LeaderEpoch{1}, Offset{2}}));
}

TEST(Replication, NoProducerIsForgottenWhileATruncationIsOnItsWay) {
  Node node;
  node.commit();
  node.config.producer_ids_max = 1;
  node.restart(false);
  Partition& log = node.log();
  log.begin_epoch(LeaderEpoch{10}, three);
  for (const int producer : {7, 8, 9})
    EXPECT_EQ(node.append(log, {.producer = ProducerId{producer}, .epoch = 0, .sequence = 0}).error, 0);
  node.commit();
  log.commit(Offset{2});
  bool done = false;
  node.store->truncate(partition_id(1), {LeaderEpoch{10}, Offset{2}}, [&] { done = true; });
  node.store->end_of_turn();
  node.now = node.now + seconds(60);
  node.store->tick(node.now, node.wall);
  node.commit();
  ASSERT_TRUE(done);
  const Buffer producers = log.log().producers().snapshot();
  node.restart(false);
  EXPECT_EQ(node.log().log().producers().snapshot(), producers);
}

TEST(Replication, NoSegmentIsCompactedWhileATruncationIsOnItsWay) {
  Node node;
  Partition& log = node.log();
  log.set_settings({.cleanup_compact = true, .segment_bytes = 4'000});
  log.begin_epoch(LeaderEpoch{1}, three);
  testing::BatchSpec spec;
  spec.key = "the same";
  spec.value_bytes = 300;
  while (log.log().segments().size() < 2) {
    ASSERT_EQ(node.append(log, spec).error, 0);
    node.commit();
  }
  const Offset closed_end = log.log().segments().front().info.end;
  log.commit(closed_end);
  node.store->truncate(partition_id(1), {LeaderEpoch{1}, closed_end}, [] {});
  node.store->end_of_turn();
  node.now = node.now + seconds(60);
  node.store->tick(node.now, node.wall);
  node.complete_background();
  node.commit();
  EXPECT_EQ(log.damage(), "");
  EXPECT_EQ(log.log().segments().front().info.size, node.bytes().size());

  node.tick(seconds(60));
  EXPECT_GT(node.store->metrics().compactions.value(), 0u);
  node.restart(true);
  EXPECT_EQ(node.log().damage(), "");
  EXPECT_EQ(node.log().end(), closed_end);
  EXPECT_FALSE(node.bytes().empty());
}

// Seed 427847435199 of the simulator of transactions: somebody who waited for the same round began a checkpoint.
TEST(Replication, ACheckpointForgetsNoTruncationOrNewBeginningThatHasYetToTakeEffect) {
  for (const bool truncates : {true, false}) {
    SCOPED_TRACE(truncates);
    Node node;
    node.log().begin_epoch(LeaderEpoch{10}, three);
    node.append_records(truncates ? 6 : 0, 0);
    node.commit();
    node.idle_checkpoint();
    const auto checkpoints = node.store->metrics().checkpoints.value();
    node.log().note_vote(LeaderEpoch{11}, NodeId{2});
    node.store->when_durable([&] { node.store->save(); });
    const Offset cut{truncates ? 2 : 435};
    if (truncates)
      node.store->truncate(partition_id(1), {LeaderEpoch{10}, cut}, [] {});
    else
      node.store->restart(partition_id(1), cut, [] {});
    node.commit();
    ASSERT_GT(node.store->metrics().checkpoints.value(), checkpoints);
    node.log().begin_epoch(LeaderEpoch{11}, three);
    node.append_records(1, 2);
    node.commit();
    node.restart(true);
    EXPECT_EQ(node.log().damage(), "");
    EXPECT_EQ(node.log().end(), cut + 1);
  }
}

// Seed 330693824807 of the broker's simulator. The first start finds the cut in the page cache only, and loses power.
TEST(Replication, AStartThatLosesPowerLeavesNoTruncationOrNewBeginningHalfDone) {
  for (const auto& [truncates, sync_fails] : {std::pair{true, false}, {true, true}, {false, false}, {false, true}}) {
    const Offset cut{truncates ? 2 : 435};
    for (int effects = 0, left = -1; left < 0; ++effects) {
      SCOPED_TRACE(::testing::Message() << truncates << sync_fails << ", after effect " << effects);
      Node node;
      node.log().begin_epoch(LeaderEpoch{10}, three);
      node.append_records(6, 0);
      node.commit();
      node.idle_checkpoint();
      if (truncates)
        node.store->truncate(partition_id(1), {LeaderEpoch{10}, cut}, [] {});
      else
        node.store->restart(partition_id(1), cut, [] {});
      node.store->end_of_turn();
      if (sync_fails) {
        node.disk.fail_next_sync();
        node.disk.complete_all();
        ASSERT_TRUE(node.fatal);
      }
      node.kill();
      left = effects;
      node.disk.on_operation([&](std::string_view, std::string_view) {
        if (left-- == 0) node.disk.freeze();
      });
      (void)Store::open(node.disk, node.config, {}, node.now);
      node.disk.on_operation(nullptr);
      node.restart(true);
      ASSERT_EQ(node.log().damage(), "");
      const bool undone = left < 0 && node.log().end() == Offset{6};
      ASSERT_TRUE(undone || node.log().end() == cut) << node.log().end().value();
      ASSERT_EQ(node.log().vote() == observer, !truncates && !undone);
    }
  }
}

TEST(Replication, ProducersThatATruncatedEpochForgotAreKnownAgain) {
  Node node;
  node.commit();
  node.config.producer_ids_max = 1;
  node.restart(false);
  Partition& log = node.log();
  log.begin_epoch(LeaderEpoch{10}, three);
  for (const int producer : {7, 8, 9})
    EXPECT_EQ(node.append(log, {.producer = ProducerId{producer}, .epoch = 0, .sequence = 0}).error, 0);
  node.commit();
  log.commit(Offset{3});
  log.begin_epoch(LeaderEpoch{11}, three);
  node.tick(seconds(60));
  ASSERT_EQ(log.log().producers().size(), 1U);
  node.store->truncate(partition_id(1), {LeaderEpoch{10}, Offset{3}}, [] {});
  node.commit();
  EXPECT_EQ(log.log().producers().size(), 3U);
  node.restart(false);
  EXPECT_EQ(node.log().log().producers().size(), 3U);
}

TEST(Replication, OfABrokerThatIsAloneAnEpochWithoutRecordsLeavesNoTrace) {
  StoreWorld world;
  world.open();
  const LeaderEpoch first = world.store->identity().epoch;
  world.append(world.create(1), {});
  world.commit();
  for (int start = 0; start < 3; ++start) {
    world.kill();
    world.open();
  }
  world.append(*world.store->find(partition_id(1)), {});
  world.commit();
  world.kill();
  world.open();
  const EpochEnd told = world.store->find(partition_id(1))->end_offset_for_epoch(LeaderEpoch{first.value() + 1});
  EXPECT_EQ(told.epoch, first);
  EXPECT_EQ(told.end, Offset{1});
}

}  // namespace
}  // namespace edgelog::broker
