// One broker's clock is wrong.
#include "cloud-broker/cluster/clocks.h"
#include "tests/sim/cluster/scenarios/one_partition.h"

namespace edgelog::sim::cluster {

namespace {

using edgelog::broker::cluster::Clocks;

class WrongClock : public OnePartition {
 protected:
  static constexpr std::int64_t year_seconds = 365 * 86'400;

  void SetUp() override { create("60000"); }
  static std::string notes(Node* node) {
    std::string all;
    for (const std::string& note : node->cluster().notes()) all += note;
    return all;
  }
};

TEST_F(WrongClock, ALeaderThatIsAheadDeletesNothingEarly) {
  write(10);
  first->weather.clock_error = seconds(year_seconds);
  cluster.pass(seconds(5));
  write(1);
  expect_whole({first, second, third}, 11);
  EXPECT_TRUE(notes(first).starts_with("This broker's clock is 31536000 s ahead")) << notes(first);
  EXPECT_NE(notes(second).find("31536000 s ahead"), std::string::npos) << notes(second);
  cluster.pass(seconds(60));
  EXPECT_EQ(log(second).log_start(), Offset{11});
}

TEST_F(WrongClock, WhatALeaderThatIsBehindWroteIsKeptForItsWholeRetention) {
  first->weather.clock_error = seconds(-year_seconds);
  write(10);
  first->kill(false);
  cluster.pass(seconds(10));
  expect_whole({second, third}, 10);
}

TEST_F(WrongClock, ABrokerThatDiedStillOutvotesIt) {
  write(10);
  third->kill(false);
  first->weather.clock_error = seconds(year_seconds);
  cluster.pass(seconds(10));
  expect_whole({first, second}, 10);
}

TEST(Clocks, OnlyAMajorityOverrulesTheOwnClock) {
  const Instant now{};
  const WallMillis own{1'000'000}, later{2'000'000};
  Clocks four(4);
  four.heard(NodeId{2}, now, later);
  four.heard(NodeId{3}, now, later);
  EXPECT_EQ(four.agreed(now, own), own);
  four.heard(NodeId{4}, now, later);
  EXPECT_EQ(four.agreed(now, own), later);
  EXPECT_EQ(four.agreed(now + seconds(60), own), later + seconds(60));
  const WallMillis nearly = later + Clocks::tolerance;
  EXPECT_EQ(four.agreed(now, nearly), nearly);
  EXPECT_TRUE(four.notes(now, nearly).empty());
}

}  // namespace

}  // namespace edgelog::sim::cluster
