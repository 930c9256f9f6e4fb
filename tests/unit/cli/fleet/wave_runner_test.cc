#include "cli/fleet/wave_runner.h"

#include <gmock/gmock.h>

namespace edgelog::ops::cli {
namespace {

using testing::ElementsAre;

// The group `x` has the sites x0 to x999, in waves of 1, 9, 90 and 900. Each applies its order unless `ends` names it.
class WaveRun : public ::testing::Test {
 protected:
  WaveRun() { add("x", 1000); }
  void add(const std::string& group, int sites) {
    std::vector<std::string> agents;
    agents.reserve(static_cast<std::size_t>(sites));
    for (int number = 0; number < sites; ++number) agents.push_back(group + std::to_string(number));
    runner.add(group, {agents, {}, true});
  }
  std::optional<WaveStop> run() {
    const auto send = [this](const WavePorts::Agents& agents) -> Status {
      sizes.push_back(agents.size());
      return Ok{};
    };
    const auto await = [this](const WavePorts::Agents& agents, const std::string&) -> Result<Outcomes> {
      Outcomes outcomes;
      for (const std::string& agent : agents)
        outcomes[agent] = ends.contains(agent) ? ends.at(agent) : SiteOutcome{"applied", "", 1};
      return outcomes;
    };
    RolloutTally tally(false);
    return *runner.run({send, await, seconds(1)}, tally);
  }

  WaveRunner runner;
  Outcomes ends;
  std::vector<std::size_t> sizes;
};

TEST_F(WaveRun, NeitherAForgottenNorASlowSiteIsAFailure) {
  ends = {{"x1", {"forgotten"}}, {"x2", {"under way"}}};
  EXPECT_FALSE(run());
  EXPECT_THAT(sizes, ElementsAre(1, 9, 90, 900));
}

TEST_F(WaveRun, OneOrderThatAnotherCommandHasChangedStopsThisOne) {
  ends = {{"x50", {"called off"}}};
  EXPECT_EQ(run().value().cause, WaveStop::Cause::called_off);
  EXPECT_EQ(runner.waiting().size(), 900U);
}

TEST_F(WaveRun, AWaveThatHasMostlyNotEndedProvesNothing) {
  ends = {{"x0", {"under way"}}};
  EXPECT_EQ(run().value().cause, WaveStop::Cause::unfinished);
}

TEST_F(WaveRun, TheFailureOfOneGroupOutweighsThePauseOfAnotherAndStopsAll) {
  add("y", 5);
  add("z", 5);
  ends = {{"x0", {"applied", "", 0}}, {"y0", {"reverted"}}};
  const WaveStop stop = run().value();
  EXPECT_EQ(stop.cause, WaveStop::Cause::failures);
  EXPECT_EQ(stop.group, "y");
  EXPECT_THAT(sizes, ElementsAre(3));
}

}  // namespace
}  // namespace edgelog::ops::cli
