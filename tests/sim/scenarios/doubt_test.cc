// What becomes of a published event when the log can no longer show whether it has arrived.
#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

class Doubt : public ::testing::Test, public Bench {
 protected:
  void SetUp() override {
    open();
    connect();
    take("doors");
    tick();
    sent = batches.at(0);
    take("doors");
    crash();
  }
  void return_after(std::int64_t days, std::int64_t memory_days) {
    pass_down(seconds(days * 86'400));
    open(8);
    step(agent::Connected{});
    list(Offset{0}, LeaderEpoch{1}, seconds(memory_days * 86'400));
  }
  void find_nothing(std::int64_t start) {
    answer_fence(agent::PublishFence(fences.at(0)), Offset{start});
    answer_look(agent::PublishLook(looks.at(0)), Offset{start + 1}, {fence_at(fences[0].id, start)},
                uplink::Expectation::found, Offset{start});
  }
  std::int64_t letters() const {
    const agent::StreamRow* const row = store.stream("edgelog.dead-letters");
    return row == nullptr ? 0 : row->next.value();
  }
  EventIndex next_door() const {
    const auto found = std::ranges::find(batches, "doors", &agent::PublishBatch::topic);
    return found == batches.end() ? EventIndex{-1} : found->batch.first;
  }

  agent::PublishBatch sent;
};

TEST_F(Doubt, ALogThatStillKnowsTheProducerGetsTheSameBatch) {
  return_after(49, 90);
  EXPECT_TRUE(fences.empty());
  ASSERT_EQ(batches.size(), 1U);
  EXPECT_EQ(batches[0].batch.producer, sent.batch.producer);
  EXPECT_EQ(batches[0].batch.oldest, sent.batch.oldest);
}

TEST_F(Doubt, LaterTheEventBecomesADeadLetterAndAGap) {
  return_after(84, 90);
  EXPECT_TRUE(batches.empty());
  take("edgelog.dead-letters");
  find_nothing(50);
  EXPECT_EQ(gaps.at(0).reason, agent::gap_reason::unresolved);
  EXPECT_EQ(letters(), 2);
  EXPECT_EQ(next_door(), EventIndex{1}) << "its topic may have had it";
}

TEST_F(Doubt, AnErasedTopicGetsOnlyWhatWasNeverSent) {
  pass_down(seconds(60));
  open(8);
  core->topic_erased("doors", cloud_time());
  const WallMillis erased = cloud_time();
  connect();
  EXPECT_TRUE(batches.empty());
  find_nothing(0);
  EXPECT_EQ(gaps.at(0).reason, agent::gap_reason::erased);
  EXPECT_EQ(letters(), 0);
  EXPECT_EQ(next_door(), EventIndex{1});

  crash();
  open(9);
  core->topic_erased("doors", erased);
  connect(Offset{1});
  find_nothing(0);
  EXPECT_EQ(next_door(), EventIndex{1}) << "it went to the new topic, so that erasure does not concern it";
}

TEST_F(Doubt, WhatWasSentAfterTheErasureArrives) {
  open(8);
  core->topic_erased("doors", WallMillis{sent.batch.oldest.value() - 1});
  connect();
  EXPECT_EQ(next_door(), EventIndex{0});
}

TEST(Rule9, OnlyWhatCameAfterAnErasureCanBeLost) {
  for (const bool is_erased : {false, true}) {
    Bench b;
    b.open();
    b.connect();
    b.take("climate");
    const agent::PublishBatch sent = b.batches.at(0);
    b.answer(sent, 0, Offset{0});
    b.core->topic_erased("climate", WallMillis{sent.batch.newest.value() + (is_erased ? 1 : -1)});
    const LeaderEpoch epoch{2};
    b.list(Offset{0}, epoch);
    b.tick();
    b.take("climate");
    b.answer_look(b.looks.at(0), Offset{0}, {}, uplink::Expectation::replaced, Offset{0}, epoch);
    b.pass(milliseconds(20));
    const agent::PublishFence fence = b.fences.at(0);
    b.answer_fence(fence, Offset{0}, epoch);
    b.tick();
    b.answer_look(b.looks.back(), Offset{1}, {fence_at(fence.id, 0)}, uplink::Expectation::found, Offset{0}, epoch);
    b.pass(milliseconds(20));
    EXPECT_FALSE(b.store.stream("climate")->went_back);
    EXPECT_EQ(b.gaps.empty(), is_erased);
  }
}

TEST(Rule9, AnEventDoesNotWaitForATopicThatWasCreatedAgain) {
  for (const LeaderEpoch epoch : {LeaderEpoch{1}, LeaderEpoch{0}}) {
    Bench b;
    b.open();
    b.connect();
    b.take("climate");
    b.answer(b.batches.at(0), 0, Offset{0});
    b.list(Offset{0}, epoch);
    b.tick();
    b.answer_look(b.looks.at(0), Offset{0}, {}, uplink::Expectation::replaced, Offset{0}, epoch);
    EXPECT_TRUE(b.fences.empty()) << "nothing waits";
    b.batches.clear();
    b.take("climate");
    for (const auto expectation : {uplink::Expectation::replaced, uplink::Expectation::found}) {
      b.pass(milliseconds(20));
      const agent::PublishFence fence = std::exchange(b.fences, {}).at(0);
      b.answer_fence(fence, Offset{0}, epoch);
      b.tick();
      b.answer_look(b.looks.back(), Offset{1}, {fence_at(fence.id, 0)}, expectation, Offset{0}, epoch);
      b.list(Offset{1}, epoch);  // Each change of state brings one.
    }
    b.pass(milliseconds(20));
    EXPECT_EQ(std::ranges::count(b.batches, "climate", &agent::PublishBatch::topic), 1);
  }
}

}  // namespace
}  // namespace edgelog::sim::edge
