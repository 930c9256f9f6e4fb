// Detectors that know the truth, with mutes, tests, backlogs, imports, wrong clocks, a partition that lags, failing
// destinations and changes of leader. The checks read only the messages. EDGELOG_SEEDS=1000 runs more seeds.
#include <gtest/gtest.h>

#include <cstdlib>

#include "common/base/prng.h"
#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

class RandomLives : public Watchtower {
 public:
  explicit RandomLives(std::uint64_t seed) : random_(seed) {
    listeners = {{{.id = "mail", .reminders = true}}, {{"webhook"}}};
    restart();
  }

  void run() {
    for (int round = 0; round < 8 && !testing::Test::HasFailure(); ++round) {
      for (int i = 0; i < 60 && !testing::Test::HasFailure(); ++i) stir();
      settle();
    }
  }

 private:
  static constexpr std::int64_t step_ms = 20'000, mute_ms = 200'000, day_ms = 86'400'000;

  // What one destination has heard of one detector in this round.
  struct Heard {
    std::map<std::string, std::int64_t> counts;  // by the alarm's id
    std::set<std::string> open;
  };
  struct Sensor {
    std::string key, field, title;
    bool on = false, must_be_told = false, was_told = false;
    std::int64_t behind_ms = 0, muted_until_ms = 0, onsets = 0, place = 1;
    std::array<Heard, 2> heard = {};
  };
  struct Waiting {
    std::string key, value;
    std::int64_t own_ms, arrival_ms, place;
  };

  void stir() {
    Sensor& sensor = sensors_[random_.below(sensors_.size())];
    const std::uint64_t dice = random_.below(32);
    if (dice < 9) flip(sensor);
    if (dice >= 9 && dice < 13) report(sensor);
    if (dice == 13) mute({"ams", "drill", "ada", tested_until_ms_ = now_ms + mute_ms, true, "", {}, true});
    if (dice == 14 || dice == 15)
      mute({"ams",
            "noise",
            "ada",
            sensor.muted_until_ms = now_ms + mute_ms,
            false,
            sensor.title,
            {alarm_key_hash(sensor.key)}});
    if (dice == 16) is_linked_ = !is_linked_;
    if (dice == 17)
      sensor.behind_ms = std::array<std::int64_t, 4>{0, -120'000, 3'600'000, 400 * day_ms}[random_.below(4)];
    if (dice == 18) send(sensor, false, imported_ms_ += day_ms);
    if (dice == 19 || dice == 20) listeners[dice - 19].reachable = !listeners[dice - 19].reachable;
    if (dice == 21) restart();
    if (dice == 22)
      for (const Notice& alarm : alarm_journal->open_for({}))
        alarms->acknowledge(alarm.cause, {"ada", "", true, true}, {now_ms, now_ms});
    if ((dice == 23 || dice == 24) && !sensor.on) sensor.place = 3 - sensor.place;
    if (dice == 25) lags_ = !lags_;
    trace_ += fmt::format(" {}:{}", sensor.key.back(), dice);
    step(random_.chance(1, 20));
  }

  void flip(Sensor& sensor) {
    sensor.on = !sensor.on;
    const bool is_tested = now_ms < tested_until_ms_ && sensor.field != "duress";
    const bool is_muted = now_ms < sensor.muted_until_ms && !(sensor.field == "smoke" && sensor.was_told);
    sensor.must_be_told = sensor.on && !is_tested && !is_muted;
    sensor.onsets += sensor.must_be_told ? 1 : 0;
    report(sensor);
  }
  void report(const Sensor& sensor) { send(sensor, sensor.on, now_ms - sensor.behind_ms); }
  void send(const Sensor& sensor, bool on, std::int64_t own_ms) {
    backlog_.push_back({sensor.key, fmt::format(R"({{"{}":{}}})", sensor.field, on), own_ms, now_ms, sensor.place});
  }

  // A leader that dies has sent its messages, but has stored neither that nor its detectors.
  void step(bool leader_dies) {
    if (is_linked_)
      for (const Waiting& event : std::exchange(backlog_, {})) {
        if (lags_ && event.place == 2) {
          backlog_.push_back(event);
          continue;
        }
        place = event.place;
        device_ms = event.own_ms;
        publish(event.key, event.value, now_ms - event.arrival_ms);
      }
    trace_ += leader_dies ? "!" : "";
    turn(1000, !leader_dies);
    turn(step_ms - 1000);
    for (std::size_t i = 0; i < listeners.size(); ++i) {
      for (const Message& message : std::exchange(listeners[i].messages, {})) hear(i, message.news);
      if (is_linked_ && backlog_.empty() && listeners[i].reachable) expect_no_false_all_clear(i);
    }
  }

  void hear(std::size_t listener, const News& news) {
    EXPECT_TRUE(listeners[listener].audience.reminders || (news.reminded.empty() && news.taken.empty()));
    for (const auto* list : {&news.resolved, &news.missed, &news.opened, &news.reminded, &news.taken})
      for (const Notice& alarm : *list) {
        Sensor& sensor = *std::ranges::find(sensors_, alarm.alarm.key_hash,
                                            [](const Sensor& one) { return alarm_key_hash(one.key); });
        Heard& heard = sensor.heard[listener];
        sensor.was_told = true;
        heard.counts[alarm.cause] = alarm.alarm.count;
        heard.open.erase(alarm.cause);
        if (alarm.open) heard.open.insert(alarm.cause);
      }
  }

  void expect_no_false_all_clear(std::size_t listener) const {
    for (const Sensor& sensor : sensors_) {
      const bool may_be_hidden = !sensor.must_be_told && now_ms < std::max(tested_until_ms_, sensor.muted_until_ms);
      EXPECT_TRUE(!sensor.on || may_be_hidden || !sensor.heard[listener].open.empty())
          << sensor.key << " is on after" << trace_;
    }
  }

  // All faults heal, and then all detectors clear.
  void settle() {
    is_linked_ = true;
    lags_ = false;
    for (Listener& listener : listeners) listener.reachable = true;
    for (int i = 0; i < 40; ++i) {
      for (Sensor& sensor : sensors_) {
        if (i == 11 && sensor.on) flip(sensor);
        if (i == 15 || i == 19) report(sensor);
      }
      step(false);
    }
    for (Sensor& sensor : sensors_) {
      for (const Heard& heard : std::exchange(sensor.heard, {})) {
        std::int64_t counted = 0;
        for (const auto& [id, count] : heard.counts) counted += count;
        EXPECT_GE(counted, sensor.onsets) << sensor.key << " has an untold onset after" << trace_;
        EXPECT_TRUE(heard.open.empty()) << sensor.key << " has an untold end after" << trace_;
      }
      sensor.onsets = 0;
    }
    trace_.clear();
  }

  Prng random_;
  std::vector<Sensor> sensors_{
      {"ams/s", "smoke", "Smoke"}, {"ams/w", "water_leak", "Water leak"}, {"ams/d", "duress", "Duress"}};
  std::vector<Waiting> backlog_;
  bool is_linked_ = true, lags_ = false;
  std::int64_t tested_until_ms_ = 0, imported_ms_ = first_ms - 2000 * day_ms;
  std::string trace_;  // the sensor and the dice of each step in this round
};

TEST(RandomLivesOfAlarms, EachOnsetIsToldOrCountedAndNoAllClearRemainsWhileADetectorIsOn) {
  const char* const given = std::getenv("EDGELOG_SEEDS");
  const std::uint64_t seeds = given ? std::strtoull(given, nullptr, 10) : 20;
  for (std::uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    RandomLives(seed).run();
  }
}

}  // namespace
}  // namespace edgelog::ops::watch
