// When a stream without a linger seals its next batch.
#include <gtest/gtest.h>

#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

TEST(Linger, ABatchGoesAtOnceAndTheNextGrowsUntilItsAnswer) {
  Bench b;
  b.config.defaults.linger = agent::until_answered;
  b.open();
  b.connect();
  b.take("climate");
  b.tick();
  ASSERT_EQ(b.batches.size(), 1U);
  for (int i = 0; i < 3; ++i) b.take("climate");
  b.pass(milliseconds(900));
  ASSERT_EQ(b.batches.size(), 1U);
  b.answer(b.batches[0], 0, Offset{0});
  b.tick();
  ASSERT_EQ(b.batches.size(), 2U);
  EXPECT_EQ(b.batches[1].batch.count(), 3);
}

TEST(Linger, OnlyABusyStreamWaitsBeyondTheAnswer) {
  Bench b;
  b.config.batch_bytes = 64 << 10;
  b.config.defaults.linger = agent::until_answered;
  b.open();
  b.connect();
  b.take("climate");
  b.tick();
  std::int64_t offset = 0;
  const auto gather_and_answer = [&](int events) {
    for (int i = 0; i < events; ++i) b.take("climate");
    const auto sent = b.batches.back();
    b.answer(sent, 0, Offset{offset});
    offset += sent.batch.count();
    b.tick();
  };
  gather_and_answer(50);
  ASSERT_EQ(b.batches.size(), 2U) << "a single burst does not wait";
  gather_and_answer(5);
  ASSERT_EQ(b.batches.size(), 2U);
  b.take("climate");
  b.pass(milliseconds(40));
  ASSERT_EQ(b.batches.size(), 3U);
  EXPECT_EQ(b.batches[2].batch.count(), 6);
  gather_and_answer(1);
  EXPECT_EQ(b.batches.size(), 4U) << "it is quiet again";
}

}  // namespace
}  // namespace edgelog::sim::edge
