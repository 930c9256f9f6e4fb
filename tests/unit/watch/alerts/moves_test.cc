// Agents move, are replaced, cloned and renamed, while their buildings raise alarms.
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <random>

#include "tests/unit/ops/model/estate.h"
#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

class Moves : public testing::Test {
 protected:
  void SetUp() override {
    estate.connect("a1", "ams");
    estate.label("a1", "north");
    estate.watch();
    tower.listeners.push_back({{"caretaker", {{"site", {"ams"}}}}});
    tower.restart();
  }
  void smoke(const std::string& agent, bool on) {
    tower.sites = presence_of(estate.survey());
    tower.producer = Estate::producer(agent);
    tower.publish("ams/hall", on ? R"({"smoke":true})" : R"({"smoke":false})");
    tower.turn();
  }
  using Titles = std::vector<std::string>;
  const std::string raised = "Smoke at ams/hall", resolved = "Resolved: Smoke at ams/hall";

  Estate estate;
  Watchtower tower;
};

TEST_F(Moves, ANewBoxEndsTheAlarmOfTheOldOne) {
  smoke("a1", true);
  estate.forget("a1");
  estate.move("a2", "ams");
  smoke("a2", false);
  smoke("a2", true);
  EXPECT_EQ(tower.titles(1), (Titles{raised, resolved, raised}));
}

TEST_F(Moves, AnEndThatWasMissedBeforeTheMoveHidesNoLaterAlarm) {
  smoke("a1", true);
  estate.disconnect("a1");
  estate.connect("a2", "ams");
  smoke("a2", false);
  estate.move("a2", "ams");
  smoke("a2", true);
  smoke("a2", true);
  EXPECT_EQ(tower.titles(1), (Titles{raised, raised}));
}

TEST_F(Moves, AStrangerReachesOnlyTheOperatorsAndEndsOnlyItsOwnAlarm) {
  smoke("a1", true);
  estate.connect("copy", "ams");
  smoke("copy", true);
  tower.restart();
  smoke("copy", false);
  EXPECT_EQ(tower.titles(0), (Titles{raised, raised, "Resolved: Smoke at ams"}));
  EXPECT_EQ(tower.titles(1), (Titles{raised}));
}

TEST_F(Moves, AStrangersAlarmStillEndsAfterItIsConfirmed) {
  estate.connect("a2", "ams");
  smoke("a2", true);
  estate.move("a2", "ams");
  smoke("a2", false);
  EXPECT_EQ(tower.titles(0), (Titles{raised, resolved}));
}

TEST_F(Moves, ASiteWithALongerNameEndsNoAlarmOfAnother) {
  smoke("a1", true);
  estate.connect("a2", "ams/hall");
  smoke("a2", false);
  EXPECT_EQ(tower.titles(0), (Titles{raised}));
}

TEST_F(Moves, WithoutOperatorsAStrangerReachesTheSite) {
  tower.listeners[1].audience.is_last_resort = true;
  estate.connect("a2", "ams");
  smoke("a2", true);
  EXPECT_EQ(tower.titles(1), (Titles{raised}));
}

TEST_F(Moves, WithoutOperatorsAnUnservedSiteReachesTheAgentsOwnDestinations) {
  tower.listeners.push_back({{"north", {{"region", {"north"}}}}});
  tower.listeners.push_back({{"south", {{"region", {"south"}}}}});
  for (Watchtower::Listener& listener : tower.listeners) listener.audience.is_last_resort = true;
  estate.connect("a1", "new");
  tower.sites = presence_of(estate.survey());
  tower.producer = Estate::producer("a1");
  tower.publish("new/hall", R"({"smoke":true})");
  tower.turn();
  EXPECT_EQ(tower.titles(1), (Titles{"Smoke at new/hall"}));
  EXPECT_EQ(tower.titles(2), tower.titles(1));
  EXPECT_TRUE(tower.titles(3).empty());
}

TEST_F(Moves, AnAlarmBeforeTheMoveShowsTheNewSiteNothingOfTheOldOne) {
  tower.listeners.push_back({{"new", {{"site", {"new"}}}}});
  tower.listeners[2].audience.is_last_resort = true;
  tower.sites = presence_of(estate.survey());
  tower.producer = Estate::producer("a1");
  tower.publish("new/attic", R"({"smoke":true})");  // before the agent's report
  tower.pass(20'000);
  estate.connect("a1", "new");
  tower.sites = presence_of(estate.survey());
  tower.publish("new/hall", R"({"smoke":true})");
  tower.turn();
  EXPECT_NE(tower.last().body.find("north"), std::string::npos) << "the operators see where the agent was";
  ASSERT_EQ(tower.titles(2).size(), 2U);
  for (const Message& message : tower.listeners[2].messages) EXPECT_TRUE(message.news.opened.at(0).labels.empty());

  estate.move("a1", "new");
  estate.label("a1", "south");
  Snapshot all = estate.survey();
  for (const auto& [key, notice] : tower.alarm_journal->notices())
    all.alarms.push_back(std::make_shared<const Notice>(notice));
  const Notices seen = view_of(all, Estate::scope("new")).snapshot.alarms;
  ASSERT_EQ(seen.size(), 2U);
  for (const auto& alarm : seen) EXPECT_EQ(labels_text(alarm->labels), "region=south");
}

TEST_F(Moves, WithoutOperatorsEachDestinationHearsOfAWrongSite) {
  const Notice fault{"misplaced", "a1"};
  Audience& audience = tower.listeners[1].audience;
  EXPECT_FALSE(audience.wants(fault));
  audience.is_last_resort = true;
  EXPECT_TRUE(audience.wants(fault));
}

TEST_F(Moves, AnAlarmFromBeforeTheAgentsReportStillEnds) {
  tower.sites = presence_of(estate.survey());
  tower.producer = Estate::producer("a1");
  tower.publish("new/hall", R"({"smoke":true})");
  tower.pass(20'000);
  estate.connect("a1", "new");
  tower.sites = presence_of(estate.survey());
  tower.publish("new/hall", R"({"smoke":false})");
  tower.turn();
  EXPECT_EQ(tower.titles(0), (Titles{"Smoke at new/hall", "Resolved: Smoke at new/hall"}));
}

// The event of an alarm is read before the report of its agent.
class Unsurveyed : public Moves {
 protected:
  void SetUp() override {
    Moves::SetUp();
    tower.listeners.push_back({{"north", {{"region", {"north"}}}}});
    tower.restart();
    tower.sites = presence_of(estate.survey());
  }
  void raise_then_report(const std::string& agent, const std::string& site) {
    tower.producer = Estate::producer(agent);
    for (const char* on : {"true", "false", "true"})
      tower.publish(site + "/hall", fmt::format(R"({{"smoke":{}}})", on));
    tower.turn();
    estate.connect(agent, site);
    tower.sites = presence_of(estate.survey());
    tower.turn();
  }
};

TEST_F(Unsurveyed, ANewAgentsAlarmGetsTheLabelsOfItsSite) {
  estate.label("a2", "north");
  raise_then_report("a2", "campus/b");
  ASSERT_EQ(tower.titles(2).size(), 1U);
  EXPECT_EQ(tower.last().news.opened.at(0).site, "campus/b");
  tower.restart();
  tower.publish("campus/b/hall", R"({"smoke":false})");
  tower.turn();
  EXPECT_TRUE(tower.alarm_journal->open_for({"any"}).empty());
}

TEST_F(Unsurveyed, AChangedSiteMakesAStrangerAsItDoesAfterTheSurvey) {
  tower.listeners[1].audience.is_last_resort = true;
  raise_then_report("a1", "new");
  EXPECT_EQ(tower.titles(0).size(), 1U);
  EXPECT_EQ(tower.titles(1).size(), 1U);
  EXPECT_TRUE(tower.titles(2).empty());
  tower.publish("new/hall", R"({"smoke":false})");
  tower.turn();
  EXPECT_TRUE(tower.alarm_journal->open_for({"any"}).empty());
}

TEST_F(Unsurveyed, ASiteThatIsNeverReportedTakesTheLabelsOfItsAgentHoweverItFlaps) {
  tower.producer = Estate::producer("a1");
  for (int second = 0; second < 15; ++second) {
    tower.publish("new/door", R"({"event":"forced"})");
    tower.turn();
  }
  EXPECT_FALSE(tower.titles(2).empty());
}

TEST_F(Unsurveyed, ALostRegisterLosesNoAlarm) {
  estate.watched.clear();
  smoke("a1", true);
  for (std::size_t listener = 0; listener < 3; ++listener) EXPECT_EQ(tower.titles(listener), (Titles{raised}));
}

TEST_F(Moves, AStrangersRuleRaisesWithoutItsWait) {
  tower.set({"*/freezer*", "temperature_c", DeviceRule::Test::above, "-15", {}, 600'000});
  estate.connect("a2", "ams");
  tower.sites = presence_of(estate.survey());
  tower.producer = Estate::producer("a2");
  tower.publish("ams/freezer", R"({"temperature_c":-5})");
  tower.turn();
  EXPECT_EQ(tower.titles(0).size(), 1U);
  EXPECT_TRUE(tower.titles(1).empty());
}

TEST_F(Moves, ASiteWithALongerNameHidesNoAlarmOfAnother) {
  estate.connect("a2", "ams/hall");
  smoke("a2", true);
  smoke("a1", true);
  EXPECT_EQ(tower.titles(1), (Titles{raised}));
  tower.restart();
  smoke("a2", false);
  EXPECT_EQ(tower.alarm_journal->open_for({"any"}).size(), 1U);
  EXPECT_EQ(tower.titles(1), (Titles{raised}));
  smoke("a1", false);
  EXPECT_TRUE(tower.alarm_journal->open_for({"any"}).empty());
}

bool is_among(const Notices& seen, const Notice& alarm) {
  return std::ranges::count(seen, alarm.cause, &Notice::cause) == 1;
}

// Keeps its own account of who has served what, without the register.
class RandomEstate {
 public:
  using Counts = std::map<std::string, int>;  // how often each situation has come up

  RandomEstate(unsigned seed, Counts& counts) : random_(seed), counts_(counts) {
    for (const char* site : {"b0", "b1", "b2", "b3"}) {
      tower_.listeners.push_back({{site, {{"site", {site}}}}});
      sites_.emplace_back(site);
    }
    tower_.restart();
    estate_.watch();
  }

  void step() {
    const std::string agent = names_[random_() % names_.size()], site = sites_[random_() % sites_.size()];
    switch (random_() % 12) {
      case 0: connect(agent, site); break;  // a new box, or a move that nobody has announced
      case 1: confirm(agent, site); break;
      case 2:
        confirm(agent, site);
        connect(agent, site);
        break;
      case 3: forget(agent); break;
      case 4: label(site, random_() % 2 == 0 ? "north" : "south"); break;
      case 5: replace(agent); break;
      case 6: clone(agent); break;
      case 7: rename(agent); break;
      default: send(agent);
    }
  }

  void check() {
    Snapshot all = estate_.survey();
    for (const auto& [key, notice] : tower_.alarm_journal->notices())
      if (notice.open) all.alarms.push_back(std::make_shared<const Notice>(notice));
    for (const std::string& site : sites_)
      check_view(all, Estate::scope(site), [&](const Pair& sent) { return sent.second == site; });
    for (const char* region : {"north", "south"})
      for (const auto scope : {Estate::scope, Estate::released_scope})
        check_view(all, scope(fmt::format("region={}", region)),
                   [&](const Pair& sent) { return regions_[sent.second] == region; });
    for (const auto& known : keys_)
      check_view(all, Estate::released_scope(known.first),
                 [&](const Pair& sent) { return sent.first == known.first && serves_[sent.first] == sent.second; });
    for (const auto& alarm : all.alarms) {
      const auto listener =
          std::ranges::find(tower_.listeners, alarm->site, [](const auto& one) { return one.audience.id; });
      const Notices seen = view_of(all, Estate::scope(alarm->site)).snapshot.alarms;
      const bool is_sent = alarm->id > 0 && listener->audience.wants(*alarm);  // Without an id it waits for a survey.
      EXPECT_TRUE(!is_sent || is_among(seen, *alarm)) << "sent, but not shown";
      EXPECT_TRUE(tower_.listeners[0].audience.wants(*alarm));
    }
  }

  // The register is deleted. Nobody may see anything then, whatever the agents have claimed.
  void check_loss() {
    estate_.watched.clear();
    estate_.watch();
    served_.clear();
    check_view(estate_.survey(), Estate::scope("*"), [](const Pair&) { return true; });
  }

  // Two faults that check() must notice.
  void record_strangers() {
    for (const Pair& sent : sent_)
      if (!served_.contains(sent))
        estate_.watched[fmt::format("serves/{}/{}", sent.first, sent.second)] = R"({"v":1,"ended":true})";
  }
  void drop_former_agents() {
    std::erase_if(estate_.watched,
                  [](const auto& one) { return one.second.find(R"("ended":true)") != std::string::npos; });
  }

 private:
  using Pair = std::pair<std::string, std::string>;  // an agent, and a site

  void connect(const std::string& agent, const std::string& site) {
    estate_.connect(agent, site);
    estate_.watch();
    connected_.insert(agent);
    keys_[agent].push_back(site);
    const auto is_another = [&](const Pair& one) { return one.second == site && one.first != agent; };
    if (serves_[agent].empty() && std::ranges::none_of(served_, is_another))
      served_.emplace(agent, serves_[agent] = site);
  }
  void confirm(const std::string& agent, const std::string& site) {
    if (!serves_[agent].empty() && serves_[agent] != site) count("move", serves_[agent]);
    estate_.move(agent, site);
    served_.emplace(agent, serves_[agent] = site);
    label(site, regions_[site]);
  }
  void forget(const std::string& agent) {
    if (connected_.erase(agent) == 0) return;
    estate_.forget(agent);
    serves_[agent].clear();
  }
  // The old name is forgotten, and may come back later.
  void replace(const std::string& agent) {
    const std::string site = serves_[agent];
    if (site.empty() || !connected_.contains(agent)) return;
    count("replacement", site);
    const std::string successor = new_name();
    confirm(successor, site);
    connect(successor, site);
    forget(agent);
  }
  // Unlike a replacement, it sends before anybody has confirmed it.
  void rename(const std::string& agent) {
    const std::string site = serves_[agent];
    if (site.empty() || !connected_.contains(agent)) return;
    count("rename", site);
    const std::string renamed = new_name();
    forget(agent);
    connect(renamed, site);
    send(renamed);
    if (random_() % 2 == 0) confirm(renamed, site);
  }
  // A copied image keeps the setting `site`, or it keeps the name and is set up for another building.
  void clone(const std::string& agent) {
    const std::string site = serves_[agent];
    if (site.empty() || !connected_.contains(agent)) return;
    count("clone", site);
    const bool keeps_name = random_() % 2 == 0;
    const std::string copy = keeps_name ? agent : new_name();
    connect(copy, keeps_name ? sites_[random_() % sites_.size()] : site);
    send(copy);
  }
  std::string new_name() { return names_.emplace_back(fmt::format("a{}", names_.size())); }
  void count(const std::string& change, const std::string& site) {
    const auto is_open_there = [&](const auto& entry) { return entry.second.open && entry.second.site == site; };
    if (std::ranges::any_of(tower_.alarm_journal->notices(), is_open_there)) ++counts_[change + " during an alarm"];
  }
  // The operator gives each row of the site the same label. A site without an agent has no row.
  void label(const std::string& site, const std::string& region) {
    for (const auto& [agent, its_site] : serves_)
      if (its_site == site && !region.empty()) estate_.label(agent, regions_[site] = region);
  }
  // It may be a backlog from any site that the agent has been at.
  void send(const std::string& agent) {
    if (!connected_.contains(agent)) return;
    const std::string site = keys_[agent][random_() % keys_[agent].size()];
    sent_.emplace(agent, site);
    if (site != serves_[agent] && served_.contains({agent, site})) ++counts_["backlog from a former site"];
    tower_.sites = presence_of(estate_.survey());
    tower_.producer = Estate::producer(agent);
    const bool is_on = random_() % 3 != 0;  // Drawn apart, since compilers differ in the order of arguments.
    tower_.publish(fmt::format("{}/hall-{}", site, random_() % 2), is_on ? R"({"smoke":true})" : R"({"smoke":false})");
    tower_.turn();
  }

  void check_view(const Snapshot& all, const Scope& scope, const std::function<bool(const Pair&)>& is_in_scope) {
    const View view = view_of(all, scope);
    for (const Pair& sent : sent_) {
      const bool own = served_.contains(sent) && is_in_scope(sent);
      ++counts_[own ? "own event" : served_.contains(sent) ? "event of another site" : "event of a stranger"];
      EXPECT_EQ(view.has_event(sent.second + "/hall-0", Estate::producer(sent.first)), own)
          << sent.first << " at " << sent.second << " for " << *scope.agents.begin();
      for (const auto& alarm : all.alarms) {
        if (alarm->site != sent.second || alarm->alarm.sender != sender_named(sent.first)) continue;
        EXPECT_EQ(is_among(view.snapshot.alarms, *alarm), own);
      }
    }
  }

  std::mt19937 random_;
  Counts& counts_;
  Estate estate_;
  Watchtower tower_;
  std::vector<std::string> sites_, names_{"a0", "a1", "a2", "a3"};
  std::set<std::string> connected_;
  std::map<std::string, std::vector<std::string>> keys_;  // by agent: the sites that it has reported
  std::map<std::string, std::string> serves_, regions_;   // by agent, and by site
  std::set<Pair> served_, sent_;
};

TEST(RandomMoves, EachViewerSeesAllOfItsOwnAndNothingElse) {
  RandomEstate::Counts counts;
  for (unsigned seed = 1; seed <= 12; ++seed) {
    RandomEstate estate(seed, counts);
    for (int step = 0; step < 80; ++step) {
      estate.step();
      estate.check();
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", step " << step;
    }
    estate.check_loss();
  }
  for (const char* change : {"move", "replacement", "clone", "rename"})
    EXPECT_GT(counts[fmt::format("{} during an alarm", change)], 0) << change;
  for (const char* event : {"backlog from a former site", "own event", "event of another site", "event of a stranger"})
    EXPECT_GT(counts[event], 0) << event;
}

TEST(RandomMoves, TheCheckNoticesAViewThatIsTooWideOrTooNarrow) {
  for (const auto fault : {&RandomEstate::record_strangers, &RandomEstate::drop_former_agents}) {
    RandomEstate::Counts counts;
    RandomEstate estate(1, counts);
    for (int step = 0; step < 200; ++step) estate.step();
    estate.check();
    (estate.*fault)();
    testing::TestPartResultArray failures;
    {
      const testing::ScopedFakeTestPartResultReporter intercepting(&failures);
      estate.check();
    }
    EXPECT_GT(failures.size(), 0);
  }
}

TEST_F(Moves, AMessageHasTheNameTheRoomTheNoteAndTheLocalTime) {
  const std::string row = name_row("ams", {"See www.evil.example", "Hall"}, "ada");
  tower.alarms->read_name({.record = {.key = as_bytes("/name/ams/hall"), .value = as_bytes(row)}});
  smoke("a1", true);
  EXPECT_EQ(tower.last().title, "Smoke at See www[.]evil.example, Hall (ams/hall)");
  EXPECT_EQ(tower.last().link, "https://console.example.org/#/sites/ams");
  Notice alarm = tower.last().news.opened.at(0);
  tower.alarms->acknowledge(alarm.cause, {"ada", "", true}, {tower.now_ms, tower.now_ms});
  tower.turn();
  EXPECT_EQ(tower.titles().size(), 1U) << "a caretaker ends no alarm that is on";
  tower.alarms->acknowledge(alarm.cause, {"root", "burnt toast"}, {tower.now_ms, tower.now_ms});
  tower.turn();
  EXPECT_NE(tower.last().body.find("root has acknowledged it: burnt toast"), std::string::npos);

  alarm.labels["zone"] = "Asia/Tokyo";
  const Sender sender{"", "", tower.now_ms, [](const std::string& zone, std::int64_t) { return "noon in " + zone; }};
  EXPECT_NE(alarm_message({1, {alarm}}, sender).body.find("Began noon in Asia/Tokyo"), std::string::npos);
}

TEST_F(Moves, ACaretakersMuteIsToldAtOnceAlthoughTheSiteIsMuted) {
  Mute mute{"ams", "drill", "ada", tower.now_ms + 3'600'000, true};
  mute.caretaker = true;
  tower.listeners[0].audience.level = Level::critical;
  tower.mute("ams", 3'600'000, true);
  const Snapshot snapshot{.at_ms = tower.now_ms, .mutes = {mute}};
  tower.findings = observe(snapshot).findings;
  tower.turn();
  ASSERT_EQ(tower.titles(), (Titles{"A caretaker has muted alarms at 1 site: ams"}));
  EXPECT_NE(tower.last().body.find("ada has muted all alarms but duress and forced doors for 1 h"), std::string::npos);
}

}  // namespace
}  // namespace edgelog::ops::watch
