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
    const auto signs_now = [this](const std::string& agent) {
      SiteSigns signs{true, "run", second};
      signs.heartbeat_ms = second * 1000;
      spoil(agent, signs);
      return signs;
    };
    WaveCheck check({seconds(300), seconds(600), true, true},
                    {[this]() -> Result<Instant> { return Instant{} + seconds(second += 10); }, signs_now});
    return *runner.run({send, await, seconds(300), std::bind_front(&WaveCheck::run, &check)}, tally);
  }

  WaveRunner runner;
  Outcomes ends;
  std::vector<std::size_t> sizes;
  std::int64_t second = 0;  // It passes only during checks.
  std::function<void(const std::string&, SiteSigns&)> spoil = [](const std::string&, SiteSigns&) {};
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

TEST_F(WaveRun, AFirstSiteThatFailsAfterItsTrialKeepsTheVersionFromAllOthers) {
  const std::function<void(SiteSigns&)> faults[] = {
      [this](SiteSigns& signs) { signs.heard = second < 290; },
      [this](SiteSigns& signs) { signs.run = std::to_string(second / 200); },
      [](SiteSigns& signs) { std::swap(signs.events, signs.dead_letters); },
      [](SiteSigns& signs) { signs.left = SiteOutcome{"reverted"}; }};
  for (const auto& fault : faults)
    for (const bool resumes : {false, true}) {
      runner = {};
      second = 0;
      sizes.clear();
      resumes ? runner.add("x", {{"x1"}, {1, 1}, true}, {{"x0"}}) : add("x", 1000);
      spoil = [&](const std::string&, SiteSigns& signs) { fault(signs); };
      EXPECT_EQ(run().value().cause, WaveStop::Cause::failures);
      EXPECT_EQ(sizes.size(), resumes ? 0U : 1U);
    }
}

TEST_F(WaveRun, ADeadSiteThatStillCountsAsOnlineProvesNothing) {
  spoil = [this](const std::string&, SiteSigns& signs) {
    if (second > 200) signs = {.heard = second < 400, .run = "run", .events = 200, .heartbeat_ms = 200'000};
  };
  EXPECT_EQ(run().value().cause, WaveStop::Cause::failures);
  EXPECT_THAT(sizes, ElementsAre(1));
}

TEST_F(WaveRun, AHeartbeatThatOvertakesTheReportOfARestartProvesNothing) {
  spoil = [this](const std::string&, SiteSigns& signs) {
    signs.heard = second < 100 || second >= 400;
    if (second > 400) signs.run = std::to_string(second / 100);
  };
  EXPECT_EQ(run().value().cause, WaveStop::Cause::failures);
  EXPECT_THAT(sizes, ElementsAre(1));
}

TEST(HealthHistory, CountsDeadLettersFromTheFirstHeartbeatAfterTheSitesReport) {
  HealthHistory history(seconds(5), false);
  const auto state_at = [&history](std::int64_t second, std::int64_t dead_letters, std::int64_t report_ms) {
    const SiteSigns signs{
        .heard = true, .dead_letters = dead_letters, .heartbeat_ms = second * 1000, .report_ms = report_ms};
    return history.observe(Instant{} + seconds(second), signs).state;
  };
  EXPECT_EQ(state_at(10, 0, 10'500), SiteHealth::State::healthy);
  EXPECT_EQ(state_at(20, 9, 20'500), SiteHealth::State::healthy) << "these may be of the former mapping";
  EXPECT_EQ(state_at(30, 12, 30'500), SiteHealth::State::doubtful) << "further reports excuse nothing";
}

TEST_F(WaveRun, ASkippedFailureStopsNothingAndProvesNothing) {
  spoil = [](const std::string& agent, SiteSigns& signs) { signs.heard = agent != "dead"; };
  runner = {};
  runner.add("x", {{"x1"}, {1, 1}, true}, {{"dead"}, false, 1});
  EXPECT_EQ(run().value().cause, WaveStop::Cause::quiet);
  runner = {};
  runner.add("x", {{"x1"}, {2, 1}, true}, {{"dead", "x0"}, false, 2});
  EXPECT_FALSE(run());
}

TEST_F(WaveRun, EachWaveChecksAllEarlierOnes) {
  spoil = [this](const std::string& agent, SiteSigns& signs) { signs.heard = agent != "x0" || sizes.size() < 2; };
  EXPECT_EQ(run().value().cause, WaveStop::Cause::failures);
  EXPECT_THAT(sizes, ElementsAre(1, 9));
}

TEST_F(WaveRun, SitesThatDieAfterTheLastWaveAreNoSuccess) {
  spoil = [this](const std::string&, SiteSigns& signs) { signs.heard = sizes.size() < 4; };
  EXPECT_EQ(run().value().cause, WaveStop::Cause::failures);
}

TEST_F(WaveRun, ASiteThatStoresNothingPausesIt) {
  spoil = [](const std::string&, SiteSigns& signs) { signs.events = 7; };
  EXPECT_EQ(run().value().cause, WaveStop::Cause::quiet);
}

TEST_F(WaveRun, NeitherBadLinksNorOneRestartNorASiteThatHasLastedStopIt) {
  spoil = [this](const std::string& agent, SiteSigns& signs) {
    signs.has_lasted = agent == "x1";
    signs.heard = !signs.has_lasted && (second / 10 + agent.back()) % 2 == 0;
    if (second > 100) signs.run = "next";
  };
  EXPECT_FALSE(run());
}

TEST_F(WaveRun, ASiteThatStandsAsideIsReplacedInItsWave) {
  ends = {{"x0", {"under way", "", 0, true}}, {"x2", {"refused", "", 0, true}}};
  EXPECT_FALSE(run());
  EXPECT_THAT(sizes, ElementsAre(1, 1, 9, 1, 90, 898));
}

}  // namespace
}  // namespace edgelog::ops::cli
