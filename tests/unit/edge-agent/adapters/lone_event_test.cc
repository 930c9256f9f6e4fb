// What a lone event costs the disk.
#include <gtest/gtest.h>

#include "tests/unit/edge-agent/adapters/driver_bench.h"

namespace edgelog::agent {
namespace {

class LoneEventTest : public ::testing::Test {
 protected:
  static Config lingering_config() {
    Config config;
    config.defaults.linger = until_answered;
    config.deletion_linger = seconds(300);
    return config;
  }
  void SetUp() override {
    bench.driver->connected();
    bench.driver->stream("doors");
    bench.list_topics({"doors"});
    send_one();
  }
  void send_one() {
    bench.deliver("events/doors/front", R"({"open":true})");
    bench.settle();
    EXPECT_EQ(bench.answer_all(), 1);
    bench.settle();
  }
  std::size_t stored_batches() { return bench.log->store->read_all()->batches.size(); }
  Bench bench{"plain-json", lingering_config()};
};

TEST_F(LoneEventTest, EachTakesOneCommit) {
  const auto before = bench.driver->core().counts().commits;
  for (int i = 0; i < 10; ++i) send_one();
  EXPECT_EQ(bench.driver->core().counts().commits - before, 10u);
  EXPECT_TRUE(bench.driver->core().all_acknowledged());
  EXPECT_EQ(stored_batches(), 1u);
}

TEST_F(LoneEventTest, ItsDeletionWaitsNoLongerThanTheLinger) {
  bench.settle(seconds(301));
  EXPECT_EQ(stored_batches(), 0u);
}

TEST_F(LoneEventTest, ItsDeletionDoesNotOutlastItsTopic) {
  bench.list_topics({"other"});
  bench.settle(seconds(1));
  EXPECT_EQ(stored_batches(), 0u);
}

TEST_F(LoneEventTest, ItsDeletionDoesNotOutlastAStop) {
  bench.driver->hurry();
  bench.settle(Duration{0});
  EXPECT_EQ(stored_batches(), 0u);
}

}  // namespace
}  // namespace edgelog::agent
