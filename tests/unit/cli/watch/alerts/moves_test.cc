// Agents move, are replaced, cloned and renamed, while their buildings raise alarms.
#include <gtest/gtest.h>

#include <random>

#include "tests/unit/cli/model/estate.h"
#include "tests/unit/cli/watch/alerts/watchtower.h"

namespace edgelog::cli {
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
  tower.turn();
  estate.connect("a1", "new");
  tower.sites = presence_of(estate.survey());
  tower.publish("new/hall", R"({"smoke":false})");
  tower.turn();
  EXPECT_EQ(tower.titles(0), (Titles{"Smoke at new/hall", "Resolved: Smoke at new/hall"}));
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

// Keeps its own account of who has served what, without the register.
class RandomEstate {
 public:
  explicit RandomEstate(unsigned seed) : random_(seed) {
    for (const char* site : {"b0", "b1", "b2", "b3"}) {
      tower_.listeners.push_back({{site, {{"site", {site}}}}});
      sites_.emplace_back(site);
    }
    tower_.restart();
    estate_.watch();
  }

  void step() {
    const std::string agent = fmt::format("a{}", random_() % 6), site = sites_[random_() % sites_.size()];
    switch (random_() % 8) {
      case 0: connect(agent, site); break;  // a new box, a clone, or a move that nobody has announced
      case 1: confirm(agent, site); break;
      case 2:
        confirm(agent, site);
        connect(agent, site);
        break;
      case 3: forget(agent); break;
      case 4: label(site, random_() % 2 == 0 ? "north" : "south"); break;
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
      EXPECT_TRUE(!listener->audience.wants(*alarm) || std::ranges::count(seen, alarm) == 1) << "sent, but not shown";
      EXPECT_TRUE(tower_.listeners[0].audience.wants(*alarm));
    }
  }
  std::size_t strangers = 0, shown = 0;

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
    estate_.move(agent, site);
    served_.emplace(agent, serves_[agent] = site);
    label(site, regions_[site]);
  }
  void forget(const std::string& agent) {
    if (connected_.erase(agent) == 0) return;
    estate_.forget(agent);
    serves_[agent].clear();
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
    tower_.sites = presence_of(estate_.survey());
    tower_.producer = Estate::producer(agent);
    tower_.publish(fmt::format("{}/hall-{}", site, random_() % 2),
                   random_() % 3 == 0 ? R"({"smoke":false})" : R"({"smoke":true})");
    tower_.turn();
  }

  void check_view(const Snapshot& all, const Scope& scope, const std::function<bool(const Pair&)>& is_in_scope) {
    const View view = view_of(all, scope);
    for (const Pair& sent : sent_) {
      const bool own = served_.contains(sent) && is_in_scope(sent);
      strangers += served_.contains(sent) ? 0U : 1U;
      shown += own ? 1U : 0U;
      EXPECT_EQ(view.has_event(sent.second + "/hall-0", Estate::producer(sent.first)), own)
          << sent.first << " at " << sent.second << " for " << *scope.agents.begin();
      for (const auto& alarm : all.alarms) {
        if (alarm->site != sent.second || alarm->alarm.sender != sender_named(sent.first)) continue;
        EXPECT_EQ(std::ranges::count(view.snapshot.alarms, alarm) == 1, own);
      }
    }
  }

  std::mt19937 random_;
  Estate estate_;
  Watchtower tower_;
  std::vector<std::string> sites_;
  std::set<std::string> connected_;
  std::map<std::string, std::vector<std::string>> keys_;  // by agent: the sites that it has reported
  std::map<std::string, std::string> serves_, regions_;   // by agent, and by site
  std::set<Pair> served_, sent_;
};

TEST(RandomMoves, EachViewerSeesAllOfItsOwnAndNothingElse) {
  std::size_t strangers = 0, shown = 0;
  for (unsigned seed = 1; seed <= 12; ++seed) {
    RandomEstate estate(seed);
    for (int step = 0; step < 80; ++step) {
      estate.step();
      estate.check();
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", step " << step;
    }
    strangers += estate.strangers;
    shown += estate.shown;
  }
  EXPECT_GT(strangers, 0U);
  EXPECT_GT(shown, 0U);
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
  EXPECT_NE(alarm_message({1, {alarm}}, sender, false).body.find("Began noon in Asia/Tokyo"), std::string::npos);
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
  EXPECT_NE(tower.last().body.find("ada has muted all alarms for 1 h"), std::string::npos);
}

}  // namespace
}  // namespace edgelog::cli
