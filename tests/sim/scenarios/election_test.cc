#include <gtest/gtest.h>

#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

TEST(Rule9, AfterTheCheckUnderANewLeaderTheBatchIsSentAgainAtOnce) {
  Bench b;
  b.open();
  b.connect();
  b.take("climate");
  b.answer(b.batches[0], 0, Offset{0});
  b.take("climate");
  b.pass(milliseconds(20));
  ASSERT_EQ(b.batches.size(), 2U);
  b.answer(b.batches[1], 0, Offset{1}, LeaderEpoch{2});
  b.tick();
  ASSERT_EQ(b.looks.size(), 1U);
  b.answer_look(b.looks[0], Offset{2}, {}, uplink::Expectation::found, Offset{0}, LeaderEpoch{2});
  b.tick();
  ASSERT_EQ(b.batches.size(), 3U);
  b.answer(b.batches[2], 0, Offset{1}, LeaderEpoch{2});
  EXPECT_TRUE(b.core->all_acknowledged());
}

TEST(Rule6, AnErrorHasNotLastedIfAnEarlierBatchSucceedsMeanwhile) {  // seed 710000008255
  constexpr std::int16_t denied = 29;
  Bench b;
  b.open();
  b.connect();
  b.take("climate");
  b.answer(b.batches.at(0), 0, Offset{0});
  for (int i = 0; i < 3; ++i) {
    b.take("climate");
    b.pass(milliseconds(20));
  }
  ASSERT_EQ(b.batches.size(), 4U);
  const auto refuse_last_and_wait = [&b, last = b.batches[3]] {
    b.answer(last, denied);
    b.pass(seconds(11));
  };
  refuse_last_and_wait();
  b.answer(b.batches[1], 0, Offset{1});
  refuse_last_and_wait();
  EXPECT_TRUE(b.fences.empty());
  refuse_last_and_wait();
  EXPECT_EQ(b.fences.size(), 1U);
}

// An image goes on with an id that another life had fenced. The log went back to before that fence; where the image's
// last acknowledged batch is, all is as it was.
TEST(Rule9, UnderAnotherEpochWhatAnEarlierOpeningTookIsLookedForFirst) {  // seed 307253
  Bench b;
  b.open();
  b.connect();
  b.take("climate");
  b.pass(milliseconds(20));
  const ProducerId old = b.last_batch().batch.producer;
  b.answer(b.last_batch(), 0, Offset{0});
  ASSERT_TRUE(b.core->all_acknowledged());
  b.take("climate");
  b.crash();
  b.open(8);
  b.connect(Offset{5}, LeaderEpoch{2});
  b.tick();
  ASSERT_EQ(b.looks.size(), 1U);
  EXPECT_FALSE(b.looks[0].request.check_only);
  b.answer_look(b.looks[0], Offset{5}, {seen(uplink::make_producer_id("site-0", 1), old, 1, 1, 3)},
                uplink::Expectation::found, Offset{0}, LeaderEpoch{2});
  b.pass(milliseconds(20));
  EXPECT_TRUE(b.batches.empty()) << "the other life's copies stand there under another id";
  ASSERT_EQ(b.fences.size(), 1U);
  EXPECT_EQ(b.fences[0].id, old);
}

// One event is acknowledged, and a second one is in flight when agent and broker restart.
struct AfterRestartAndElection : testing::Test {
  void SetUp() override {
    b.open();
    b.connect();
    b.take("climate");
    b.answer(b.batches[0], 0, Offset{0});
    b.take("climate");
    b.pass(milliseconds(20));
    id = b.last_batch().batch.producer;
    b.crash();
    b.open(8);
    b.connect(Offset{1}, LeaderEpoch{2});
    ASSERT_EQ(b.looks.size(), 1U);
    ASSERT_FALSE(b.looks[0].request.check_only);
    ASSERT_TRUE(b.batches.empty() && b.fences.empty());
  }
  void look_finds(std::vector<uplink::Sighting> sightings, LeaderEpoch epoch = LeaderEpoch{2}) {
    b.answer_look(b.looks.back(), Offset{5}, std::move(sightings), uplink::Expectation::found, Offset{0}, epoch);
    b.tick();
  }
  Bench b;
  ProducerId id{no_producer};
  const ProducerId unknown = uplink::make_producer_id("site-0", 12345);
};

TEST_F(AfterRestartAndElection, TheBacklogKeepsItsIdAndNoFenceIsWritten) {
  look_finds({seen(id, id, 0, 1, 0)});
  EXPECT_TRUE(b.fences.empty());
  ASSERT_EQ(b.batches.size(), 1U);
  EXPECT_EQ(b.batches[0].batch.producer, id);
}

TEST_F(AfterRestartAndElection, AnUnknownIdLeadsToAFence) {
  look_finds({seen(id, id, 0, 0, 0), seen(unknown, id, 1, 1, 3)});
  EXPECT_TRUE(b.batches.empty());
  EXPECT_EQ(b.fences.size(), 1U);
}

TEST_F(AfterRestartAndElection, AFenceOfTheIdLeadsToARecovery) {
  look_finds({seen(id, id, 0, 0, 0), fence_at(id, 3)});
  EXPECT_TRUE(b.batches.empty());
  EXPECT_EQ(b.fences.size(), 1U);
}

TEST_F(AfterRestartAndElection, EventsThatThisLifeNeverSentLeadToAFence) {
  look_finds({seen(id, id, 0, 4, 0)});
  EXPECT_TRUE(b.batches.empty());
  EXPECT_EQ(b.fences.size(), 1U);
}

TEST_F(AfterRestartAndElection, ADeposedLeadersLookDoesNotFreeTheBacklog) {
  look_finds({seen(id, id, 0, 0, 0)}, LeaderEpoch{1});
  EXPECT_TRUE(b.batches.empty() && b.fences.empty());
}

TEST_F(AfterRestartAndElection, ACrashBeforeTheAnswerLooksAgain) {
  b.crash();
  b.open(9);
  b.connect(Offset{1}, LeaderEpoch{2});
  EXPECT_EQ(b.looks.size(), 1U);
  EXPECT_TRUE(b.batches.empty());
}

}  // namespace
}  // namespace edgelog::sim::edge
