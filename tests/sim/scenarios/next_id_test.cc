// Rule 1: the answer to a repeated batch may be that of its first copy, from before the log went back. The log would
// then take the repeat even after batches of the next producer id.
#include <gtest/gtest.h>

#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

// Event 0 is in flight.
struct NextId : testing::Test {
  void SetUp() override {
    b.open();
    b.connect();
    take();
    first = b.batches.at(0);
  }
  void take() {
    b.take("climate");
    b.pass(milliseconds(20));
  }
  void restart(Offset end) {
    b.crash();
    b.open(++seed);
    b.connect(end);
  }
  void repeat_and_answer() {
    b.pass(seconds(10));
    ASSERT_EQ(b.batches.size(), 2U);
    b.answer(first, 0, Offset{0});
    b.pass(seconds(1));
  }

  Bench b;
  agent::PublishBatch first;
  std::uint64_t seed = 7;
};

TEST_F(NextId, DoesNotOvertakeARepeatThatLeftAfterARestore) {  // seed 710000007175
  restart(Offset{1});
  take();
  b.answer(first, 0, Offset{0});
  b.pass(seconds(1));
  ASSERT_EQ(b.batches.size(), 1U) << "only the repeat";
  b.answer_look(b.looks.at(0), Offset{0}, {}, uplink::Expectation::replaced, Offset{0}, LeaderEpoch{1'002});
  b.pass(seconds(1));
  EXPECT_EQ(b.batches.size(), 1U);
  EXPECT_TRUE(std::ranges::contains(b.fences, first.batch.producer, &agent::PublishFence::id));
}

TEST_F(NextId, WaitsOnceForTheRepeatOfAnEarlierRun) {
  repeat_and_answer();
  EXPECT_TRUE(b.looks.empty());
  restart(Offset{1});
  take();
  ASSERT_TRUE(b.batches.empty());
  EXPECT_TRUE(b.looks.at(0).request.check_only);
  b.answer_look(b.looks.at(0), Offset{1}, {});
  b.tick();
  EXPECT_EQ(b.batches.size(), 1U);
  EXPECT_TRUE(b.fences.empty());
  restart(Offset{1});
  EXPECT_TRUE(b.looks.empty());
}

TEST_F(NextId, DoesNotWaitIfALaterBatchWentOnlyOnce) {
  repeat_and_answer();
  take();
  b.answer(b.last_batch(), 0, Offset{1});
  b.pass(seconds(1));
  restart(Offset{2});
  take();
  EXPECT_EQ(b.batches.size(), 1U);
  EXPECT_TRUE(b.looks.empty());
}

TEST_F(NextId, ReadsThePartitionForABacklogOnlyIfTheLeaderHasChanged) {
  b.crash();
  b.open(++seed);
  take();
  restart(Offset{1});
  b.answer(first, 0, Offset{0});
  b.tick();
  EXPECT_TRUE(b.looks.at(0).request.check_only);
  b.answer_look(b.looks.at(0), Offset{1}, {}, uplink::Expectation::found, Offset{0}, LeaderEpoch{2});
  b.tick();
  EXPECT_FALSE(b.looks.at(1).request.check_only);
  EXPECT_EQ(b.batches.size(), 1U);
}

}  // namespace
}  // namespace edgelog::sim::edge
