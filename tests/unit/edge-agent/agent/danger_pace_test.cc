#include "edge-agent/agent/danger_pace.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

using Reached = DangerPace::Reached;
constexpr Instant outage = Instant{} + seconds(1000);

// How many attempts fall into `span`, if each ends at once. A flapping detector raises its danger anew each time.
int attempts_within(Duration span, Reached reached, bool flaps, std::uint64_t seed = 1) {
  DangerPace pace(seed);
  pace.ended(outage, Reached::lasting_session);
  int attempts = 0;
  for (Instant at = pace.next_attempt(outage); at < outage + span; at = pace.next_attempt(flaps ? at : outage)) {
    pace.ended(at, reached);
    ++attempts;
  }
  return attempts;
}

TEST(DangerPace, ANewDangerEndsTheWaitHoweverLongTheServerWasDown) {
  DangerPace pace(1);
  const Instant refused = outage + seconds(36'000), raised = refused + seconds(1);
  pace.ended(refused, Reached::nothing);
  EXPECT_LE(pace.next_attempt(raised), raised);
  pace.ended(raised, Reached::nothing);
  EXPECT_LE(pace.next_attempt(raised), raised + seconds(1));
}

TEST(DangerPace, AttemptsBecomeRarerAsADangerAges) {
  EXPECT_GE(attempts_within(seconds(1800), Reached::nothing, false), 1800);
  const int in_a_day = attempts_within(seconds(86'400), Reached::nothing, false);
  EXPECT_GE(in_a_day, 8640);
  EXPECT_LE(in_a_day, 18'000);
}

TEST(DangerPace, AThousandFlappingSitesLeaveAFailingServerItsTime) {
  int handshakes = 0;
  for (std::uint64_t site = 1; site <= 1000; ++site)
    handshakes += attempts_within(seconds(300), Reached::handshake, true, site);
  EXPECT_LE(handshakes, 12'000);
}

TEST(DangerPace, FailedHandshakesDoNotSlowTheSearchForAServerThatIsDown) {
  DangerPace pace(1);
  for (int i = 0; i < 10; ++i) pace.ended(outage, Reached::handshake);
  pace.ended(outage, Reached::nothing);
  EXPECT_LE(pace.next_attempt(outage), outage + seconds(1));
  pace.ended(outage, Reached::handshake);
  EXPECT_GE(pace.next_attempt(outage), outage + seconds(30));
  pace.ended(outage, Reached::lasting_session);
  pace.ended(outage, Reached::handshake);
  EXPECT_LE(pace.next_attempt(outage), outage + seconds(2));
}

}  // namespace
}  // namespace edgelog::agent
