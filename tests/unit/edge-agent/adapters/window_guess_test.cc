#include "edge-agent/adapters/inputs/window_guess.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

TEST(WindowGuess, IsWhatAServerStoppedAtAndWentOnFrom) {
  WindowGuess guess;
  Instant now = Instant{} + seconds(1);
  for (std::size_t i = 0; i < 3; ++i) guess.received(now, i);
  now = now + milliseconds(100);
  guess.acknowledged_all(now, 3);
  guess.received(now + milliseconds(1), 0);
  EXPECT_FALSE(guess.is_full(2));
  EXPECT_TRUE(guess.is_full(3));
}

TEST(WindowGuess, ThatWasTooSmallIsGivenUp) {
  WindowGuess guess;
  Instant now = Instant{} + seconds(1);
  guess.received(now, 0);
  now = now + milliseconds(100);
  guess.acknowledged_all(now, 1);
  guess.received(now, 0);
  ASSERT_TRUE(guess.is_full(1));
  guess.received(now + milliseconds(7), 1);
  EXPECT_FALSE(guess.is_full(1000));
}

TEST(WindowGuess, IsNoneWhereMessagesComeAllTheTime) {
  WindowGuess guess;
  Instant now = Instant{} + seconds(1);
  guess.received(now, 0);
  guess.acknowledged_all(now + milliseconds(2), 1);
  guess.received(now + milliseconds(3), 0);
  EXPECT_FALSE(guess.is_full(1));
}

}  // namespace
}  // namespace edgelog::agent
