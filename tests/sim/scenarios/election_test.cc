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

}  // namespace
}  // namespace edgelog::sim::edge
