#include <fmt/core.h>
#include <gtest/gtest.h>

#include "ops/model/health.h"
#include "watch/alerts/formats.h"
#include "watch/alerts/ledger.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::int64_t second = 1000, minute = 60 * second, began = 1'800'000'000'000;

Agent agent_in(AgentState state, const std::string& name = "ams") {
  Agent agent{name, std::make_shared<Report>(Report{.gateway = "one"}), state};
  if (agent.connected()) agent.flow.backlog = 0;
  return agent;
}

Agent unwell_in(AgentState state, const std::vector<fleet::Remark>& problems = {{"input site", "connection refused"}}) {
  Agent agent = agent_in(state);
  agent.health = std::make_shared<fleet::ReportRecord>(fleet::ReportRecord{.report = {.problems = problems}});
  return agent;
}

// A ledger with one destination, whose records go to a map.
struct Office {
  void watch(std::int64_t time, const std::function<Snapshot(std::int64_t)>& snapshot_after,
             std::int64_t step = 5 * second) {
    for (std::int64_t passed = 0; passed < time; passed += step, now += step) {
      const Snapshot snapshot = snapshot_after(passed);
      ledger->update(observe(snapshot), {presence_of(snapshot.agents), {}}, {now, now});
      if (News news = journal->news_for(ops); !news.empty() && reachable) {
        journal->mark_sent(ops, news.id);
        messages.push_back(fault_message(std::move(news), {"test", "https://console.example.org", now}));
      }
      journal->tidy({ops}, now);
    }
  }
  void watch(std::int64_t time, const std::vector<Agent>& agents) {
    watch(time, [&](std::int64_t) { return Snapshot{.agents = agents}; });
  }

  void restart() {
    journal.emplace(Journal::Sort::faults, [this](const std::string& key, const std::optional<std::string>& value) {
      records.erase(key);
      if (value) records[key] = *value;
    });
    for (const auto& [key, value] : records)
      journal->load({.record = {.key = as_bytes(key), .value = as_bytes(value)}});
    ledger.emplace(*journal, 5 * minute);
  }
  std::vector<std::string> titles() const {
    std::vector<std::string> all;
    all.reserve(messages.size());
    for (const Message& message : messages) all.push_back(message.title);
    return all;
  }

  Office() { restart(); }
  std::map<std::string, std::string> records;
  const Audience ops{"ops"};
  std::optional<Journal> journal;
  std::optional<Ledger> ledger;
  std::vector<Message> messages;
  std::int64_t now = began;
  bool reachable = true;
};
using Titles = std::vector<std::string>;
using enum AgentState;

TEST(HeldName, IsToldAtOnceAndAHoleAfterTheUsualWait) {
  const Node node{.id = NodeId{1},
                  .online = true,
                  .bucket_problem = {"Events wait for the deleted topic doors. Bring it back.",
                                     "After the recovery, group \"copier\" continues from today."}};
  const auto snapshot = [&node](std::int64_t) { return Snapshot{.nodes = {node}}; };
  Office office;
  office.watch(5 * second, snapshot);
  ASSERT_EQ(office.messages.size(), 1u);
  EXPECT_NE(office.messages[0].title.find("Events wait for a deleted topic"), std::string::npos);
  office.watch(6 * minute, snapshot);
  ASSERT_EQ(office.messages.size(), 2u);
  EXPECT_NE(office.messages[1].title.find("hole"), std::string::npos);
}

TEST(Alerts, TenThousandSitesThatFailTogetherSendOneMessageAndOneResolve) {
  // The failure takes two minutes to reach all of them, and they come back within four.
  const auto fleet = [](std::int64_t first_offline, std::int64_t first_online) {
    Snapshot snapshot;
    for (int i = 0; i < 10'000; ++i)
      snapshot.agents.push_back(
          agent_in(i >= first_offline && i < first_online ? offline : online, fmt::format("b{:05}", i)));
    return snapshot;
  };
  Office office;
  office.watch(12 * minute, [&](std::int64_t passed) { return fleet(0, passed / 12); }, 30 * second);
  office.restart();
  office.watch(12 * minute, [&](std::int64_t passed) { return fleet(passed / 24, 10'000); }, 30 * second);
  EXPECT_EQ(office.titles(), (Titles{"10,000 agents offline", "Resolved: 10,000 agents offline"}));
  EXPECT_LT(post_of(office.messages[0], Format::json).body.size(), 300'000U);
  EXPECT_TRUE(office.journal->notices().empty()) << "resolved alerts stay open";
  EXPECT_EQ(office.records.size(), 10'001U) << "the history has each outage once";
}

TEST(Alerts, ShortOutagesAndShortReturnsSendNothing) {
  Office office;
  for (int i = 0; i < 3; ++i) {
    office.watch(4 * minute, {agent_in(offline)});
    office.watch(5 * minute, {agent_in(online)});
  }
  EXPECT_EQ(office.titles(), Titles{});
  for (const AgentState state : {silent, offline, silent}) {
    office.watch(6 * minute, {agent_in(state)});
    office.watch(4 * minute, {agent_in(online)});
  }
  EXPECT_EQ(office.titles(), Titles{"1 agent offline: ams"});
}

TEST(Alerts, ASiteThatIsMostlyAwayIsReportedOnce) {
  Office office;
  for (int i = 0; i < 6; ++i) {
    office.watch(210 * second, {agent_in(offline)});
    office.watch(15 * second, {agent_in(online)});
  }
  ASSERT_EQ(office.titles(), Titles{"1 agent offline: ams"});
  EXPECT_NE(office.messages[0].body.find("ams (comes and goes). Began 2027-01-15 08:00:00 UTC"), std::string::npos);
}

TEST(Alerts, EachCauseIsToldAndResolvedByItself) {
  const fleet::Remark meters{"input meters", "refused"}, doors{"input doors", "refused"};
  Office office;
  office.watch(6 * minute, {unwell_in(online, {meters})});
  office.watch(6 * minute, {unwell_in(online, {{"input meters", "timed out"}, doors})});
  office.watch(6 * minute, {unwell_in(online, {doors})});
  ASSERT_EQ(office.titles(),
            (Titles{"Trouble at 1 agent: ams", "Trouble at 1 agent: ams", "Resolved: Trouble at 1 agent: ams"}));
  EXPECT_EQ(office.messages[1].news.opened.at(0).cause, "input doors");
  EXPECT_EQ(office.messages[2].news.resolved.at(0).cause, "input meters");
}

TEST(Alerts, AConnectorWhoseReasonKeepsChangingIsReported) {
  Office office;
  office.watch(6 * minute, [](std::int64_t passed) {
    return Snapshot{
        .connectors = {
            {.name = "sink", .state = "failed", .reason = passed / minute % 2 == 0 ? "refused" : "timed out"}}};
  });
  EXPECT_EQ(office.titles(), Titles{"1 connector not running: sink"});
}

TEST(Alerts, AnOutageThatEndedUnseenIsToldWithItsTimesLabelsAndLink) {
  Agent away = agent_in(offline);
  away.labels = std::make_shared<fleet::Labels>(fleet::Labels{{"address", "Dam 1"}});
  Office office;
  office.reachable = false;
  office.watch(20 * minute, {away});
  office.watch(10 * minute, {agent_in(online)});
  office.reachable = true;
  office.watch(minute, {agent_in(online)});
  ASSERT_EQ(office.titles(), Titles{"Over by now: 1 agent offline: ams"});
  EXPECT_NE(office.messages[0].body.find("08:00:00 UTC (30 min ago) and lasted 20 min.\n    Site ams: address=Dam 1"),
            std::string::npos);
  EXPECT_EQ(office.messages[0].link, "https://console.example.org/#/alerts?site=ams");
}

TEST(Alerts, WhatVersionFourHasToldIsNotToldAgain) {
  Office office;
  office.records = {
      {"alert/unwell/ams",
       R"({"v":1,"id":7,"open":true,"kind":"unwell","subject":"ams","note":"input meters: refused","since_ms":5})"},
      {"alert/offline/rtm", R"({"v":1,"id":7,"open":true,"kind":"offline","subject":"rtm","note":"","since_ms":5})"},
      {"sent/ops", R"({"v":1,"id":7})"}};
  office.restart();
  office.watch(12 * minute, {unwell_in(online, {{"input meters", "refused"}, {"input doors", "refused"}}),
                             agent_in(offline, "rtm")});
  ASSERT_EQ(office.titles(), Titles{"Trouble at 1 agent: ams"});
  EXPECT_EQ(office.messages[0].news.opened.size(), 1U);
  EXPECT_EQ(office.messages[0].news.opened[0].cause, "input doors");
}

TEST(Alerts, AStoppedMqttServerIsToldInsteadOfItsSites) {
  Office office;
  office.watch(12 * minute, [](std::int64_t) { return Snapshot{.agents = {agent_in(offline)}, .had_gateways = true}; });
  EXPECT_EQ(office.titles(), Titles{"No gateway carries events to the log"});
}

TEST(Alerts, WhatIsUnknownDoesNotResolve) {
  Office office;
  office.watch(6 * minute, {unwell_in(online)});
  office.watch(20 * minute, {unwell_in(offline)});
  office.watch(20 * minute, [](std::int64_t) { return Snapshot{.unreadable = {"edgelog.fleet"}}; });
  for (const Message& message : office.messages) EXPECT_TRUE(message.news.resolved.empty()) << message.title;
  EXPECT_NE(office.messages.at(0).body.find("ams (input site: connection refused)"), std::string::npos);
  office.watch(6 * minute, {agent_in(online)});
  EXPECT_EQ(office.messages.back().news.resolved.size(), 3U);
}

TEST(Alerts, AFailedGatewayIsToldInsteadOfItsSites) {
  Office office;
  office.watch(10 * minute, {agent_in(silent, "a"), agent_in(silent, "b")});
  EXPECT_EQ(office.titles(), Titles{"No heartbeats through 1 gateway: one"});
}

TEST(Alerts, TheLastGatewayThatLeavesIsToldInsteadOfASingleSite) {
  const Group left{.name = "earlier", .state = "empty", .of_gateways = true};
  const Group joined{.name = "present", .state = "stable", .members = {{}}, .of_gateways = true};
  const auto seen = [](AgentState state, const std::vector<Group>& groups) {
    return [=](std::int64_t) { return Snapshot{.groups = groups, .agents = {agent_in(state)}}; };
  };
  EXPECT_EQ(alerts_of(seen(online, {left})(0)).at(0).kind, "no_gateway") << "it waits for missing heartbeats";
  EXPECT_TRUE(alerts_of(seen(online, {left, joined})(0)).empty());
  EXPECT_TRUE(alerts_of(seen(online, {{.name = "billing", .state = "empty"}})(0)).empty());
  EXPECT_TRUE(alerts_of(Snapshot{.groups = {left}}).empty()) << "a log without sites needs no gateway";

  Office office;
  office.watch(minute, seen(online, {left}));
  office.watch(11 * minute, [](std::int64_t) { return Snapshot{.agents = {agent_in(silent)}, .had_gateways = true}; });
  EXPECT_EQ(office.titles(), Titles{"No gateway carries events to the log"});
  office.watch(12 * minute, seen(silent, {}));  // after a restart, which forgets the dropped group
  for (const Message& message : office.messages) EXPECT_TRUE(message.news.resolved.empty()) << message.title;
  office.watch(12 * minute, seen(online, {joined}));
  EXPECT_EQ(office.messages.back().news.resolved.size(), 2U);
}

TEST(Alerts, AMessageThatWasNotMarkedIsRepeatedWithItsId) {
  Office office;
  office.reachable = false;
  office.watch(6 * minute, {agent_in(offline)});
  const std::int64_t id = office.journal->news_for(office.ops).id;
  office.restart();
  office.reachable = true;
  office.watch(6 * minute, {agent_in(offline)});
  office.restart();
  office.watch(6 * minute, {agent_in(offline)});
  ASSERT_EQ(office.messages.size(), 1U);
  EXPECT_EQ(office.messages[0].id, fmt::format("alerts-{}", id));
}

TEST(Alerts, EndlessChangesDelayAMessageByAtMostTheWaitAgain) {
  Office office;
  office.watch(10 * minute + 5 * second, [](std::int64_t passed) {
    Snapshot snapshot;
    for (int i = 0; i <= passed / (10 * second); ++i)
      snapshot.agents.push_back(agent_in(offline, fmt::format("b{:03}", i)));
    return snapshot;
  });
  EXPECT_EQ(office.messages.size(), 1U);
}

TEST(Health, ARestartLoopIsNoTwinAndAnOldAgentHasNone) {
  Healths healths;
  std::vector<Agent> agents{agent_in(online), agent_in(online, "old")};
  const auto report = [&](int run, bool twin) {
    const std::string value = fleet::encode_report_record(
        fleet::encode({.version = "0.4.0", .site = "north", .run = std::to_string(run)}), began, twin);
    healths.add({.record = {.key = as_bytes("report/ams"), .value = as_bytes(value)}});
    healths.attach(agents);
    return alerts_of(Snapshot{.agents = agents});
  };
  for (int run = 0; run < 9; ++run) EXPECT_TRUE(report(run, false).empty());
  EXPECT_EQ(agents[0].site(), "north");
  EXPECT_EQ(agents[0].health_name(), "ok");
  EXPECT_EQ(agents[1].health_name(), "unknown");
  EXPECT_EQ(report(1, true).at(0).kind, "twin");
  EXPECT_FALSE(agents[0].delivers());
}

TEST(Messages, WhatASiteWroteAddsNoHeaderAndMentionsNobody) {
  const Message message =
      fault_message({1, {{"unwell", "a\r\nBcc: x@example.org", "<!channel> ```\n.\n", began}}}, {"t", "", began});
  const std::string mail = mail_text(message, "a@example.org", {"b@example.org"});
  EXPECT_EQ(mail.find("\nBcc:"), std::string::npos);
  EXPECT_EQ(mail.find("\n.\r"), std::string::npos);
  EXPECT_NE(mail.find("Date: 15 Jan 2027 08:00:00 +0000\r\n"), std::string::npos);
  EXPECT_NE(post_of(message, Format::json).body.find("&lt;!channel&gt; '''"), std::string::npos);
}

}  // namespace
}  // namespace edgelog::ops::watch
