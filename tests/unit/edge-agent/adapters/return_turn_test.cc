#include "edge-agent/adapters/return_turn.h"

#include <gtest/gtest.h>

#include <set>

namespace edgelog::agent {
namespace {

constexpr Instant lost = Instant{} + seconds(1000);

TEST(ReturnTurn, SitesThatWereAwayForLongBeginAtDifferentTimes) {
  const Instant back = lost + seconds(3600);
  std::set<Duration> turns;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    ReturnTurn turn(seed);
    turn.lost(lost);
    turn.connected(back);
    const Duration held = turn.hold(back, seconds(30));
    EXPECT_LE(held, seconds(30));
    turns.insert(held);
    // A later list changes nothing about the turn, and is handed on at once after it.
    const Instant halfway = back + Duration{held.value() / 2};
    EXPECT_EQ(halfway + turn.hold(halfway, seconds(60)), back + held);
    EXPECT_EQ(turn.hold(back + held, seconds(60)), Duration{0});
  }
  EXPECT_EQ(turns.size(), 20U);
}

TEST(ReturnTurn, ASkippedTurnHoldsNoLaterList) {
  ReturnTurn turn(1);
  const Instant back = lost + seconds(3600);
  turn.lost(lost);
  turn.connected(back);
  ASSERT_GT(turn.hold(back, seconds(30)), Duration{0});
  turn.skip();
  EXPECT_EQ(turn.hold(back, seconds(30)), Duration{0});
}

TEST(ReturnTurn, AShortAbsenceOrAFleetOfOneHoldsNothingUp) {
  ReturnTurn turn(1);
  turn.lost(lost);
  turn.connected(lost + seconds(10));
  EXPECT_LE(turn.hold(lost + seconds(10), seconds(30)), milliseconds(100));
  turn.lost(lost + seconds(20));
  turn.connected(lost + seconds(3620));
  EXPECT_EQ(turn.hold(lost + seconds(3620), Duration{0}), Duration{0});
}

}  // namespace
}  // namespace edgelog::agent
