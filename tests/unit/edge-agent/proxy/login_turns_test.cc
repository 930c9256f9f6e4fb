#include "edge-agent/proxy/login_turns.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

struct LoginTurnsTest : ::testing::Test {
  void add(const std::string& origin, int count) {
    for (int i = 0; i < count; ++i) turns.add(++connection, origin);
  }
  // Returns how many had their turn.
  int check_all(bool right) {
    int count = 0;
    for (; const auto turn = turns.next(now); ++count) turns.finish(*turn, right, now);
    return count;
  }

  LoginTurns turns;
  Instant now{};
  std::uint64_t connection = 0;
};

TEST_F(LoginTurnsTest, AfterFiveMistakesAnOriginHasOneGuessASecond) {
  add("a", 20);
  EXPECT_EQ(check_all(false), 5);
  EXPECT_EQ(turns.deadline(now), now + seconds(1));
  add("b", 3);
  EXPECT_EQ(check_all(true), 3) << "others do not wait, and a right guess of this one does";
  now = now + seconds(1);
  EXPECT_EQ(check_all(false), 1);
  now = now + seconds(1);
  EXPECT_EQ(check_all(true), 14) << "right ones cost no time";
  EXPECT_EQ(turns.deadline(now), never);
}

TEST_F(LoginTurnsTest, GuessesOfOneOriginAreNotCheckedSideBySide) {
  add("a", 3);
  turns.remove(1);
  const auto first = turns.next(now);
  ASSERT_TRUE(first);
  EXPECT_EQ(first->connection, 2U);
  EXPECT_FALSE(turns.next(now));
  turns.remove(2);
  turns.finish(*first, false, now);
  EXPECT_EQ(check_all(true), 1);
}

TEST_F(LoginTurnsTest, OriginsBeyondTheLimitShareOneAllowance) {
  for (int i = 0; i < 2100; ++i) add(std::to_string(i), 1);
  EXPECT_EQ(check_all(false), 2048 + 5);
}

}  // namespace
}  // namespace edgelog::agent
