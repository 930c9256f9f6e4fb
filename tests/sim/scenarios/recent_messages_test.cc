// The last messages of a device that names no incarnation, by which the agent knows a repeat.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/sim/scenarios/bench.h"

namespace edgelog::sim::edge {
namespace {

// A battery sensor may begin its count again each time that it wakes, so the numbers do not show which is the newest.
agent::Outcome take_first_of_a_count(Bench& b, int message) {
  agent::Taken in;
  in.kind = agent::SourceKind::numbered;
  in.source = {"mqtt", "door"};
  in.number = 1;
  in.payload_hash = static_cast<std::uint64_t>(message);
  return b.take("doors", in).outcome;
}

class RecentMessages : public ::testing::TestWithParam<int> {};

TEST_P(RecentMessages, ARestartForgetsNoneThoughTheirNumbersAreEqual) {
  const int before = GetParam(), last = before + 3;
  Bench b;
  b.open();
  for (int message = 1; message <= before; ++message) take_first_of_a_count(b, message);
  b.crash();
  b.open(8);
  for (int message = before + 1; message <= last; ++message)
    ASSERT_EQ(take_first_of_a_count(b, message), agent::Outcome::taken);
  for (int message = std::max(last - agent::recent_slots + 1, 1); message <= last; ++message)
    ASSERT_EQ(take_first_of_a_count(b, message), agent::Outcome::repeat) << "message " << message;
}

INSTANTIATE_TEST_SUITE_P(MessagesBeforeTheRestart, RecentMessages, ::testing::Values(2, 64, 70, 129));

}  // namespace
}  // namespace edgelog::sim::edge
