#include "tests/sim/runner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <csignal>

#include "common/base/assert.h"

namespace edgelog::sim {

extern const char commit[];
const char commit[] = "abc123";

namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

// Runs seeds 1 to 5 of a world in which seed 2 does `misbehave`. Returns the output of that run, which must fail.
std::string failed_run(const std::function<void(SeedResult&)>& misbehave,
                       std::chrono::milliseconds seed_time_max = default_seed_time_max) {
  const auto run = [&misbehave](std::uint64_t seed, Trace& trace) {
    const rlimit no_core_file{};
    setrlimit(RLIMIT_CORE, &no_core_file);
    SeedResult result;
    trace.line(Instant{}, "the last step");
    if (seed == 2) misbehave(result);
    return result;
  };
  ::testing::internal::CaptureStdout();
  const int code = run_range({"toy", {}, {}, run}, {1, 5}, 2, seed_time_max);
  const std::string output = ::testing::internal::GetCapturedStdout();
  EXPECT_EQ(code, 1);
  EXPECT_THAT(output, HasSubstr("5 seeds of toy, 1 failed"));
  EXPECT_THAT(output,
              EndsWith("failed seeds of toy: 2\nagain with: edgelog-sim toy --seed 2 --trace   (commit abc123)\n"));
  return output;
}

TEST(Runner, AFailedCheckIsShownWithItsTrace) {
  EXPECT_THAT(failed_run([](SeedResult& result) { result.failure = "lost"; }),
              HasSubstr("the last step\nFAILED: lost"));
}

TEST(Runner, AFailedAssertionEndsOnlyItsSeed) {
  const std::string output = failed_run([](SeedResult&) { UNREACHABLE(); });
  EXPECT_THAT(output, HasSubstr("seed 2 DIED (Aborted)"));
  EXPECT_THAT(output, HasSubstr("the last step"));
}

TEST(Runner, AKilledSeedIsNamedWithItsSignal) {
  EXPECT_THAT(failed_run([](SeedResult&) { std::raise(SIGKILL); }), HasSubstr("seed 2 DIED (Killed)"));
}

TEST(Runner, AnEndlessSeedFailsAndTheOthersRun) {
  const auto spin = [](SeedResult&) {
    for (const volatile bool goes_on = true; goes_on;) {
    }
  };
  EXPECT_THAT(failed_run(spin, std::chrono::milliseconds(500)), HasSubstr("seed 2 DIED (no end after 500 ms"));
}

}  // namespace
}  // namespace edgelog::sim
