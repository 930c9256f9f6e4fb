// Random faults, flaps, alarms, mutes, failing destinations, restarts and crashes. EDGELOG_SEEDS=1000 runs more seeds.
#include <gtest/gtest.h>

#include <cstdlib>

#include "common/base/prng.h"
#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

// One listener's picture of the world, built only from its messages.
struct Picture {
  // Returns what is wrong with the message. After a crash, news may be repeated.
  std::string take(const Message& message) {
    std::string wrong;
    for (const auto* notices : {&message.news.resolved, &message.news.missed, &message.news.opened})
      for (const Notice& notice : *notices) {
        const std::string name = notice.site + '/' + (notice.is_alarm() ? notice.subject : notice.cause);
        const std::string change = fmt::format("{} {} {} {}", name, notice.cause, notice.opened_id, notice.open);
        if (!heard.insert(change).second && unmarked.erase(change) == 0) wrong = "told twice: " + change;
        if (notices == &message.news.resolved && !open[name].contains(notice.cause) && !ever_crashed)
          wrong = "resolved, but never told: " + change;
        if (notice.open) open[name].insert(notice.cause);
        if (!notice.open) open[name].erase(notice.cause);
        if (notice.is_alarm() && notices != &message.news.resolved) ++alarms[name];
        latest.insert(change);
      }
    return wrong;
  }

  std::map<std::string, std::set<std::string>> open;  // the causes or ids of each name
  std::map<std::string, int> alarms;
  std::set<std::string> heard, unmarked, latest;
  bool ever_crashed = false;
};

class RandomDay : public Watchtower {
 public:
  explicit RandomDay(std::uint64_t seed) : random_(seed) {
    listeners.push_back({{"north", {{"region", {"north"}}}}});
    restart();
  }

  void run() {
    for (int round = 0; round < 6 && !testing::Test::HasFailure(); ++round) {
      for (int i = 0; i < 150; ++i) stir();
      for (Listener& listener : listeners) listener.reachable = true;
      // Mutes last for less than this, and no change waits longer than twice wait_ms and a pause.
      for (int i = 0; i < 60; ++i) step(false);
      check(0, {"ams", "rtm"});
      check(1, {"ams"});
    }
  }

 private:
  void stir() {
    const std::string site = random_.chance(1, 2) ? "ams" : "rtm";
    const std::uint64_t dice = random_.below(40);
    if (dice < 8) flip_fault(site, dice % 2 == 0 ? "input a" : "input b");
    if (dice >= 8 && dice < 14) flip_smoke(site);
    if (dice == 14) mute(site, 600'000, random_.chance(1, 2));
    if (dice == 15 || dice == 16) listeners[dice - 15].reachable = !listeners[dice - 15].reachable;
    if (dice == 17) restart();
    step(dice == 18);
  }

  void flip_fault(const std::string& site, const std::string& cause) {
    const auto is_it = [&](const Finding& one) { return one.site == site && one.cause == cause; };
    if (std::erase_if(findings, is_it) == 0) findings.push_back({"unwell", site, cause, unknown, cause, site});
  }

  void flip_smoke(const std::string& site) {
    const bool on = smoke_[site] = !smoke_[site];
    publish(site + "/hall", on ? R"({"smoke":true})" : R"({"smoke":false})");
    // The mute must last through the turn that reads the event.
    if (on && !mutes.mutes(site, Level::alarm, now_ms + step_ms)) must_hear_.insert(site);
  }

  void step(bool crashes) {
    turn(step_ms, !crashes);
    for (std::size_t i = 0; i < listeners.size(); ++i) {
      Picture& picture = pictures_[i];
      picture.ever_crashed = picture.ever_crashed || crashes;
      for (const Message& message : std::exchange(listeners[i].messages, {})) EXPECT_EQ(picture.take(message), "");
      if (crashes) picture.unmarked.insert(picture.latest.begin(), picture.latest.end());
      picture.latest.clear();
    }
  }

  // Once all is quiet, a listener believes exactly what is true at its sites.
  void check(std::size_t listener, const std::set<std::string>& its_sites) {
    Picture& picture = pictures_[listener];
    std::set<std::string> truth, believed;
    for (const Finding& finding : findings)
      if (its_sites.contains(finding.site)) truth.insert(finding.site + '/' + finding.cause);
    for (const std::string& site : its_sites) {
      if (smoke_[site]) truth.insert(site + "/Smoke");
      EXPECT_TRUE(!must_hear_.contains(site) || picture.alarms[site + "/Smoke"] > 0)
          << "smoke at " << site << " went untold";
    }
    for (const auto& [name, causes] : picture.open)
      if (!causes.empty()) believed.insert(name);
    EXPECT_EQ(believed, truth);
  }

  static constexpr std::int64_t step_ms = 30'000;
  Prng random_;
  std::array<Picture, 2> pictures_;
  std::map<std::string, bool> smoke_;
  std::set<std::string> must_hear_;
};

TEST(RandomDays, NothingThatLastsGoesUntoldAndNothingIsToldTwiceExceptAfterACrash) {
  const char* const given = std::getenv("EDGELOG_SEEDS");
  const std::uint64_t seeds = given ? std::strtoull(given, nullptr, 10) : 20;
  for (std::uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    RandomDay(seed).run();
  }
}

}  // namespace
}  // namespace edgelog::ops::watch
