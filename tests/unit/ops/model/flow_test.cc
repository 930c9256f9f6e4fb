#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "ops/model/alerts.h"
#include "ops/model/flow_graph.h"

namespace edgelog::ops {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// sites -> climate -> query hourly -> averages -> service billing -> bills -> sink archive, and a source of rooms.
class FlowTest : public testing::Test {
 protected:
  FlowTest() {
    for (const char* name : {"averages", "bills", "climate", "edgelog.fleet", "rooms", "unused"}) add_topic(name);
    add_agent("ams", AgentState::online, {"climate"});
    snapshot.queries = {
        {.name = "hourly", .state = "running", .output = "averages", .topics = {"climate"}, .tables = {"rooms"}}};
    snapshot.connectors = {{.name = "archive", .kind = "sink", .state = "running", .topics = {"bills"}},
                           {.name = "rooms", .kind = "source", .state = "running", .output = "rooms"}};
    snapshot.groups = {{.name = "billing", .state = "stable", .topics = {"averages"}, .lag = 0, .lag_ms = 0},
                       {.name = "connect-rooms.source", .state = "stable", .topics = {"rooms"}}};
    snapshot.service_outputs = {{"billing", {"bills"}}};
  }

  void add_topic(const std::string& name) {
    snapshot.topics.push_back({name});
    std::ranges::sort(snapshot.topics, {}, &Topic::name);
  }
  void add_agent(const std::string& name, AgentState state, const std::vector<std::string>& topics) {
    Report report;
    for (const std::string& topic : topics) report.streams.emplace_back().topic = topic;
    snapshot.agents.push_back({name, std::make_shared<const Report>(report), state});
  }
  // "COLUMN TITLE" of each part, or of those in one state.
  std::vector<std::string> parts(std::string_view state = "") const {
    std::vector<std::string> found;
    for (const FlowPart& part : flow_of(snapshot).parts)
      if (state.empty() || part.state() == state) found.push_back(std::to_string(part.column) + " " + part.title());
    return found;
  }

  Snapshot snapshot;
};

TEST_F(FlowTest, EachPartFollowsItsInputsAndASourceIsNoReader) {
  EXPECT_THAT(parts("ok"),
              ElementsAre("0 sites", "1 topic climate", "0 source rooms", "1 topic rooms", "2 query hourly",
                          "3 topic averages", "4 service billing", "5 topic bills", "6 sink archive"));
  const FlowGraph flow = flow_of(snapshot);
  EXPECT_THAT(flow.parts[2].from, IsEmpty());
  EXPECT_THAT(flow.parts[4].lookups, ElementsAre(3U));
  EXPECT_THAT(flow.unconnected, ElementsAre("unused"));
}

TEST_F(FlowTest, ASourceInTheGroupOfEarlierReleasesIsNoSink) {
  const auto before = parts();
  snapshot.groups[1].name = "connect-rooms";
  EXPECT_EQ(parts(), before);
}

TEST_F(FlowTest, ADeadServiceMarksWhatIsBehindItOnceEventsHaveWaited) {
  snapshot.groups[0] = {.name = "billing", .state = "empty", .topics = {"averages"}, .lag = 3, .lag_ms = 4000};
  EXPECT_THAT(parts("fault"), IsEmpty());
  snapshot.groups[0].lag_ms = 20'000;
  EXPECT_THAT(parts("fault"), ElementsAre("4 service billing"));
  EXPECT_THAT(parts("stale"), ElementsAre("5 topic bills", "6 sink archive"));
  snapshot.connectors[0].state = "waiting";
  EXPECT_THAT(parts("fault"), ElementsAre("4 service billing", "6 sink archive"));
}

TEST_F(FlowTest, AScriptThatHasFinishedAndALakeWithoutMetersAreHealthy) {
  snapshot.groups.push_back({.name = "script", .state = "empty", .topics = {"climate"}, .lag = 9, .lag_ms = 900'000});
  snapshot.connectors.push_back({.name = "all", .kind = "lake", .state = "running", .topics = {"climate", "water"}});
  EXPECT_EQ(parts("ok"), parts());
}

TEST_F(FlowTest, LagRaisesAnAlertUnlessAScriptMayHaveFinished) {
  snapshot.groups.clear();
  for (const char* name : {"billing", "connect-archive", "edgelog-streams.hourly", "script"})
    snapshot.groups.push_back({.name = name, .state = "empty", .lag = 9, .lag_ms = 900'000});
  snapshot.groups.push_back({.name = "slow", .state = "stable", .lag = 9, .lag_ms = 900'000});
  std::vector<std::string> lagging;
  for (const Finding& finding : findings_of(snapshot))
    if (finding.kind == "group_lag") lagging.push_back(finding.subject);
  EXPECT_THAT(lagging, ElementsAre("billing", "connect-archive", "edgelog-streams.hourly", "slow"));
}

TEST_F(FlowTest, AServiceThatDiesAtItsFirstEventIsNotHealthy) {
  snapshot.groups[0] = {.name = "billing", .state = "stable", .topics = {"averages"}};
  EXPECT_EQ(parts("ok").size(), 9U);
  Partition& input = find_named(snapshot.topics, "averages")->partitions.emplace_back();
  input.leader = NodeId{1};
  input.start = 0;
  input.end = 5;
  EXPECT_THAT(parts("warning"), testing::Contains("4 service billing"));
  snapshot.groups[0] = {.name = "billing", .state = "empty"};
  EXPECT_THAT(parts("fault"), ElementsAre("0 service billing"));
  snapshot.groups.erase(snapshot.groups.begin());
  EXPECT_THAT(parts("fault"), ElementsAre("0 service billing"));
  snapshot.unreadable = {"a coordinator does not answer"};
  EXPECT_THAT(parts("fault"), IsEmpty());
}

TEST_F(FlowTest, APartThatRejectsEventsHasAWarningWhileItDoes) {
  snapshot.at_ms = 1'000'000'000;
  Loss& loss = snapshot.losses.emplace_back();
  loss.topic = "edgelog.dead-letters";
  loss.reporter = "query";
  loss.name = "hourly";
  loss.records = loss.events = loss.run_records = 300;
  loss.first_ms = loss.last_ms = snapshot.at_ms;
  EXPECT_THAT(parts("warning"), ElementsAre("2 query hourly"));
  snapshot.at_ms *= 2;
  EXPECT_THAT(parts("warning"), IsEmpty());
}

TEST_F(FlowTest, OneOfflineSiteMakesNothingStaleButAllDo) {
  add_agent("rtm", AgentState::offline, {"climate"});
  EXPECT_THAT(parts("warning"), ElementsAre("0 sites"));
  EXPECT_THAT(parts("stale"), IsEmpty());
  snapshot.agents[0].state = AgentState::offline;
  EXPECT_EQ(parts("stale").size(), 6U);
}

TEST_F(FlowTest, ATrialNeitherMarksAWatchedJobNorHidesItsSilentWorker) {
  snapshot.queries.push_back({.name = "hourly", .state = "waiting", .output = "other", .watched = false});
  EXPECT_EQ(parts("ok").size(), 9U);
  snapshot.workers = {{.name = "streams/one", .queries = {snapshot.queries[0]}, .state = WorkerState::silent}};
  snapshot.queries = {{.name = "hourly", .state = "running", .watched = false}};
  EXPECT_THAT(parts("fault"), ElementsAre("2 query hourly"));
  EXPECT_THAT(flow_of(snapshot).parts[4].fault, HasSubstr("streams/one"));
}

TEST_F(FlowTest, CyclesEnd) {
  snapshot.service_outputs["billing"] = {"bills", "climate"};
  snapshot.groups.push_back({.name = "loop", .state = "stable", .topics = {"unused"}});
  snapshot.service_outputs["loop"] = {"unused"};
  EXPECT_THAT(parts(),
              testing::IsSupersetOf({"1 topic climate", "6 sink archive", "0 service loop", "1 topic unused"}));
}

TEST_F(FlowTest, AHundredTopicsOfOneLakeAreOnePartButOneWithAFaultStandsAlone) {
  std::vector<std::string> names;
  for (int i = 100; i < 200; ++i) add_topic(names.emplace_back("meter-" + std::to_string(i)));
  add_agent("rtm", AgentState::online, names);
  snapshot.connectors.push_back({.name = "all", .kind = "lake", .state = "running", .topics = names});
  snapshot.connectors.push_back({.name = "all.sites", .kind = "survey", .state = "running"});
  EXPECT_EQ(parts().size(), 11U);
  find_named(snapshot.topics, "meter-150")->partitions.emplace_back();
  std::vector<std::string> first = parts();
  first.resize(4);
  EXPECT_THAT(first, ElementsAre("0 sites", "1 topic meter-150", "1 99 topics", "2 lake all"));
}

TEST_F(FlowTest, BeyondTheLimitAFaultIsStillShown) {
  for (int i = 1000; i < 2000; ++i)
    snapshot.groups.push_back({.name = "tool-" + std::to_string(i), .state = "empty", .topics = {"climate"}});
  snapshot.groups.back().state = "stable";
  snapshot.groups.back().expired = 5;
  EXPECT_THAT(parts("fault"), ElementsAre("2 service tool-1999"));
  EXPECT_EQ(flow_of(snapshot).omitted, 505);
}

}  // namespace
}  // namespace edgelog::ops
