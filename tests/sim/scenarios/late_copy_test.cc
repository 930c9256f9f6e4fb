// Rule 9: the last acknowledged batch stands at its offset, but under a later leader epoch than its answer named.
#include <gtest/gtest.h>

#include "common/wire/errors.h"
#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

// Events 0 to 3 were acknowledged at offsets 0 to 3 under epoch 1. The log has epoch 2 now.
struct LateCopy : testing::Test {
  struct Stored {
    std::int32_t epoch;
    std::optional<uplink::Sighting> ours;
  };

  void SetUp() override {
    b.open();
    b.connect();
    for (std::int64_t at = 0; at < 4; ++at) {
      b.take("climate");
      b.pass(milliseconds(20));
      id = b.last_batch().batch.producer;
      b.answer(b.last_batch(), 0, Offset{at});
      log.push_back({1, seen(id, id, at, at, at)});
    }
    ASSERT_TRUE(b.core->all_acknowledged());
  }
  Offset end() const { return Offset{std::ssize(log)}; }
  void answer(const agent::PublishLook& look) {
    std::vector<uplink::Sighting> sightings;
    for (const Stored& stored : log)
      if (stored.ours && stored.ours->offset >= std::max(look.request.from, start) && !look.request.check_only)
        sightings.push_back(*stored.ours);
    const std::int64_t at = look.request.expected ? look.request.expected->offset.value() : 0;
    b.answer_look(look, end(), sightings,
                  at == acknowledged ? uplink::Expectation::found : uplink::Expectation::replaced, start,
                  LeaderEpoch{2}, LeaderEpoch{log.at(static_cast<std::size_t>(at)).epoch});
  }
  // Answers fences and looks until the agent has no more.
  void serve() {
    for (; fences < b.fences.size() || looks < b.looks.size(); b.tick()) {
      ASSERT_LT(looks, 20U);
      if (fences == b.fences.size()) {
        answer(auto(b.looks[looks++]));
        continue;
      }
      const agent::PublishFence fence = b.fences[fences++];
      log.push_back({2, fence_at(fence.id, end().value())});
      b.answer_fence(fence, end() + -1, LeaderEpoch{2});
    }
  }
  void hear_of_epoch() {
    b.list(end(), LeaderEpoch{2});
    serve();
  }
  // Events 4 to 6 land at offsets 4, 6 and 8, after an election that the gateway has missed. The agent dies before it
  // has committed their acknowledgements.
  void restart_with_three_acknowledgements() {
    for (std::int64_t index = 4; index <= 6; ++index) {
      b.take("climate");
      b.pass(milliseconds(20));
    }
    b.hold = true;
    for (std::int64_t index = 4; index <= 6; ++index) {
      acknowledged = end().value();
      b.answer(b.batches.at(static_cast<std::size_t>(index)), 0, end());
      log.push_back({2, seen(id, id, index, index, acknowledged)});
      log.push_back({2, std::nullopt});
    }
    b.shared_memory = b.core->acknowledgements();
    b.crash();
    b.hold = false;
    b.open(8);
    b.step(agent::Connected{});
  }
  void expect_lost(std::int64_t index) const {
    ASSERT_EQ(b.gaps.size(), 1U);
    EXPECT_EQ(b.gaps[0].reason, agent::gap_reason::log_went_back);
    EXPECT_EQ(b.gaps[0].first, EventIndex{index});
    EXPECT_EQ(b.gaps[0].last, EventIndex{index});
  }

  Bench b;
  ProducerId id{no_producer};
  std::vector<Stored> log;
  std::size_t fences = 0, looks = 0;  // that were answered
  Offset start{0};
  std::int64_t acknowledged = 3;  // the offset of the last such batch
};

TEST_F(LateCopy, HidesNoLossWhereEpochsDoNotLeap) {  // seed 600000010244
  log[2] = {2, std::nullopt};
  log[3].epoch = 2;
  hear_of_epoch();
  expect_lost(2);
}

TEST_F(LateCopy, TwoOfThemHideNoLoss) {
  log[1] = {2, std::nullopt};
  log[2].epoch = log[3].epoch = 2;
  hear_of_epoch();
  expect_lost(1);
}

TEST_F(LateCopy, HidesNoLossFromARecovery) {
  log[2] = {2, std::nullopt};
  log[3].epoch = 2;
  b.take("climate");
  b.pass(milliseconds(20));
  b.answer(b.last_batch(), static_cast<std::int16_t>(wire::ErrorCode::invalid_producer_epoch));
  serve();
  b.list(end(), LeaderEpoch{2});  // The agent has waited for a list, which would name a deletion.
  b.pass(seconds(60));
  serve();
  expect_lost(2);
}

TEST_F(LateCopy, AnElectionThatTheGatewayHadMissedCostsNoFenceAndNoLongRead) {
  log[2].epoch = log[3].epoch = 2;
  hear_of_epoch();
  EXPECT_TRUE(b.fences.empty() && b.gaps.empty());
  for (const agent::PublishLook& look : b.looks) EXPECT_GE(look.request.from, Offset{2});
  b.take("climate");
  b.pass(milliseconds(20));
  b.answer(b.last_batch(), 0, Offset{4}, LeaderEpoch{2});
  EXPECT_TRUE(b.core->all_acknowledged());
}

TEST_F(LateCopy, ARecoveryDoesNotTakeThatElectionForALoss) {
  log[3].epoch = 2;
  b.take("climate");
  b.pass(milliseconds(20));
  b.answer(b.last_batch(), static_cast<std::int16_t>(wire::ErrorCode::invalid_producer_epoch));
  serve();
  b.pass(milliseconds(20));
  EXPECT_EQ(b.core->counts().went_back, 0U);
  EXPECT_NE(b.last_batch().batch.producer, id);
}

// Only an upper bound is known of where a recovery has found event 4. Retention has passed the event, but not the
// bound.
TEST_F(LateCopy, WhatARecoveryFoundAndRetentionTookIsNoLoss) {  // seed 700000004071
  b.take("climate");
  b.pass(milliseconds(20));
  b.answer(b.last_batch(), static_cast<std::int16_t>(wire::ErrorCode::invalid_producer_epoch));
  b.answer_fence(b.fences.at(0), Offset{5});
  b.answer_look(b.looks.at(0), Offset{6}, {seen(id, id, 3, 4, 3), fence_at(id, 5)});
  b.take("climate");
  b.pass(milliseconds(20));
  b.answer(b.last_batch(), 0, Offset{6});
  log.push_back({1, std::nullopt});
  log.push_back({1, fence_at(id, 5)});
  log.push_back({2, seen(b.last_batch().batch.producer, id, 5, 5, 6)});
  start = Offset{5};
  acknowledged = 6;
  b.fences.clear();
  b.looks.clear();
  hear_of_epoch();
  EXPECT_TRUE(b.fences.empty() && b.gaps.empty());
}

TEST_F(LateCopy, RetentionThatEndsBetweenBatchesInSharedMemoryIsNoLoss) {
  restart_with_three_acknowledgements();
  start = Offset{5};
  hear_of_epoch();
  EXPECT_TRUE(b.batches.empty());
  EXPECT_TRUE(b.fences.empty());
  EXPECT_TRUE(b.gaps.empty());
}

TEST_F(LateCopy, HidesNoLossOfTheOldestBatchInSharedMemory) {
  restart_with_three_acknowledgements();
  log[4].ours.reset();
  start = Offset{4};
  hear_of_epoch();
  expect_lost(4);
}

// A batch's CRC does not cover its leader epoch, and a log's files may outlive its count of epochs.
TEST_F(LateCopy, AnEpochAboveTheLeadersDoesNotHoldUpARecoveryForEver) {
  log[3].epoch = 7;
  b.take("climate");
  b.pass(milliseconds(20));
  b.answer(b.last_batch(), static_cast<std::int16_t>(wire::ErrorCode::invalid_producer_epoch));
  for (int minute = 0; minute < 3; ++minute) {
    serve();
    b.pass(seconds(61));
  }
  EXPECT_NE(b.last_batch().batch.producer, id);
  EXPECT_TRUE(b.gaps.empty());
}

TEST_F(LateCopy, ADeposedLeaderThatLacksTheBatchCausesNoFence) {
  log[3].epoch = 2;
  b.list(end(), LeaderEpoch{2});
  answer(auto(b.looks.at(0)));
  ASSERT_EQ(b.looks.size(), 2U);
  b.answer_look(b.looks[1], Offset{3}, {}, uplink::Expectation::replaced, Offset{0}, LeaderEpoch{1});
  b.tick();
  EXPECT_TRUE(b.fences.empty());
}

}  // namespace
}  // namespace edgelog::sim::edge
