#include <fmt/core.h>
#include <gtest/gtest.h>

#include "ops/model/alerts.h"
#include "ops/model/format.h"
#include "ops/model/series.h"
#include "ops/model/timeline.h"

namespace edgelog::ops {
namespace {

constexpr std::int64_t noon = 1'800'000'000'000;

EventView event_of(std::string_view value, std::int64_t time_ms = noon) {
  return {.time_ms = time_ms, .record = {.key = as_bytes("ams"), .value = as_bytes(value)}};
}

struct Beat {
  std::int64_t seen = noon, received = 0, sent = 0, since = 1, clock_ahead = 0;
};

// The oldest event is an hour old.
Agent agent_after(std::initializer_list<Beat> beats, std::int64_t now = noon) {
  Fleet fleet;
  for (const Beat& b : beats)
    fleet.add(event_of(fmt::format(
        R"({{"online":true,"since_ms":{},"seen_ms":{},"agent_time_ms":{},"clock_trusted":true,"streams":[)"
        R"({{"topic":"doors","newest":{},"acknowledged":{},"backlog":{},"oldest_ms":{},"state":"flowing"}}]}})",
        b.since, b.seen, b.seen + b.clock_ahead, b.received, b.sent, b.received - b.sent,
        b.seen + b.clock_ahead - 3'600'000)));
  return fleet.agents(now).at(0);
}

TEST(Alerts, OfASitesNotesOnlyUndecidedSensorsAndUnnamedMetricsAreAdvice) {
  const std::string subject = "mapping of input hub";
  const fleet::Report report{.notes = {{subject, "these are undecided, and raise no alarm: Garage/heat"},
                                       {subject, "these entities are not stored: camera.gate"},
                                       {subject, "the names of these Sparkplug nodes' metrics are unknown, so: a/b"}}};
  Snapshot snapshot{.at_ms = noon};
  snapshot.agents.push_back(agent_after({{noon, 10, 10}}));
  snapshot.agents[0].health = std::make_shared<fleet::ReportRecord>(fleet::ReportRecord{report, noon});
  std::vector<Finding> advice = findings_of(snapshot);
  std::erase_if(advice, [](const Finding& one) { return one.kind != "mapping_advice"; });
  ASSERT_EQ(advice.size(), 2U);
  EXPECT_EQ(advice[0].note, report.notes[0].text);
  EXPECT_EQ(advice[1].note, report.notes[2].text);
  EXPECT_NE(advice[0].cause, advice[1].cause);
}

TEST(Fleet, TheEtaCountsWhatStillArrives) {
  const Agent agent = agent_after({{noon - 10'000, 9000, 0}, {noon, 10'000, 3000}});
  EXPECT_EQ(agent.state, AgentState::catching_up);
  EXPECT_EQ(agent.flow.sent_per_s, 300);
  EXPECT_EQ(agent.eta_ms(), 35'000);
  EXPECT_TRUE(agent_after({{noon - 10'000, 9000, 0}, {noon, 10'000, 500}}).stalled());
}

TEST(Fleet, TwoHeartbeatsInAMomentMakeNoRate) {
  EXPECT_EQ(agent_after({{noon - 90, 0, 0}, {noon, 5, 5}}).flow.sent_per_s, 1);
  Fleet fleet;
  for (const auto& [seen_ms, events] : {std::pair{noon - 7000, 0}, {noon, 2}})
    fleet.add(event_of(fmt::format(R"({{"online":true,"since_ms":1,"seen_ms":{0},"pulse_ms":900000,"streams":[)"
                                   R"({{"topic":"doors","newest":{1},"acknowledged":{1},"backlog":0}}]}})",
                                   seen_ms, events)));
  EXPECT_EQ(fleet.agents(noon).at(0).flow.sent_per_s, 0) << "it would stand for the quarter of an hour of its pulse";
}

TEST(Fleet, NoRateSpansAnOutage) {
  const Agent agent = agent_after({{noon - 3'600'000, 0, 0}, {noon, 9000, 10, noon - 5000}});
  EXPECT_EQ(agent.flow.sent_per_s, unknown);
  EXPECT_FALSE(agent.stalled());
}

TEST(Fleet, AgentsOfADeadGatewayDoNotStayOnline) {
  EXPECT_EQ(agent_after({{}}, noon + 30'000).state, AgentState::online);
  const Snapshot snapshot{.agents = {agent_after({{}}, noon + 50'000)}};
  EXPECT_EQ(snapshot.agents[0].flow.backlog, unknown);
  EXPECT_EQ(alerts_of(snapshot).at(0).title, "No heartbeat from 1 agent");
}

std::string quiet_record(bool online, std::int64_t seen_ms, std::string_view gateway = "a") {
  return fmt::format(R"({{"online":{},"since_ms":1,"seen_ms":{},"pulse_ms":900000,"gateway":"{}"}})", online, seen_ms,
                     gateway);
}

TEST(Fleet, AQuietSiteIsSilentOnceItsPulseIsLateOrItsGatewayIsGone) {
  const auto state = [](std::int64_t written_after_ms, std::int64_t now_after_ms) {
    Fleet fleet;
    fleet.add(event_of(quiet_record(true, noon), noon + written_after_ms));
    return fleet.agents(noon + now_after_ms).at(0).state;
  };
  EXPECT_EQ(state(920'000, 940'000), AgentState::online);
  EXPECT_EQ(state(940'000, 950'000), AgentState::silent);
  EXPECT_EQ(state(100'000, 170'000), AgentState::online);
  EXPECT_EQ(state(100'000, 180'000), AgentState::silent);
}

TEST(Fleet, TheLateWillAtASitesFormerServerIsIgnored) {
  Fleet fleet;
  fleet.add(event_of(quiet_record(true, noon, "b")));
  fleet.add(event_of(quiet_record(false, noon - 60'000, "a")));
  EXPECT_EQ(fleet.agents(noon).at(0).state, AgentState::online);
  fleet.add(event_of(quiet_record(false, noon, "b")));
  EXPECT_EQ(fleet.agents(noon).at(0).state, AgentState::offline);
}

TEST(Fleet, AWrongClockDoesNotChangeTheAgeOfTheBacklog) {
  const Agent agent = agent_after({{.received = 5, .clock_ahead = -86'400'000}});
  EXPECT_EQ(agent.report->clock, "behind");
  EXPECT_EQ(agent.flow.oldest_ms, noon - 3'600'000);
}

TEST(Fleet, WaitingForANewTopicBlocksOnlyIfItLasts) {
  for (const auto& [oldest_ms, state] : {std::pair{19'000, AgentState::online}, {9000, AgentState::blocked}}) {
    Fleet fleet;
    fleet.add(event_of(fmt::format(R"({{"online":true,"seen_ms":20000,"agent_time_ms":20000,)"
                                   R"("streams":[{{"backlog":1,"oldest_ms":{},"state":"waiting"}}]}})",
                                   oldest_ms)));
    EXPECT_EQ(fleet.agents(20'000).at(0).state, state);
  }
}

TEST(Fleet, IgnoresWhatIsNoReport) {
  Fleet fleet;
  for (const char* value : {"", "[", "7", "{}", R"({"online":"yes"})"}) {
    fleet.add(event_of(value));
    EXPECT_TRUE(fleet.agents(noon).empty()) << value;
  }
}

TEST(Losses, AGapOfUnknownSizeAlertsForADay) {
  Losses losses;
  losses.add("edgelog.gaps", event_of(R"({"agent":"ams","reason":"log_lost","stream":"*"})"), noon);
  EXPECT_EQ(alerts_of({.at_ms = noon + 86'000'000, .losses = losses.all()}).size(), 1U);
  EXPECT_TRUE(alerts_of({.at_ms = noon + 87'000'000, .losses = losses.all()}).empty());
}

TEST(Series, KeepsASpikeInBoundedSpace) {
  Series series("air.c", 1);
  for (int i = 0; i < 2000; ++i)
    series.add(event_of(i == 0 ? R"({"air":{"c":-90.5}})" : R"({"air":{"c":20}})", noon + i));
  EXPECT_EQ(series.buckets().size(), 500U);
  EXPECT_EQ(series.buckets().at(noon).min, -90.5);
  EXPECT_DOUBLE_EQ(series.buckets().at(noon).mean, (60 - 90.5) / 4);
}

TEST(Timeline, EndsWithSixHours) {
  Timeline history;
  for (std::int64_t ms = 0; ms < 86'400'000; ms += 5000) history.add({ms, {static_cast<double>(ms), 0}});
  EXPECT_EQ(history.points().back().at_ms - history.points().front().at_ms, 359 * 60'000);
  EXPECT_EQ(history.trend(), "growing");
}

TEST(Format, ForeignTextCannotSteerATerminal) {
  EXPECT_EQ(printable("T\xc3\xbcr\x1b[2J\r\n\xff\xc2\x9b"), "T\xc3\xbcr\\x1b[2J\\x0d\\n\\xff\\u009b");
  EXPECT_EQ(printable_json("{\n\"\x7f\":1}"), "{ \"\\u007f\":1}");
}

}  // namespace
}  // namespace edgelog::ops
