#include <fmt/core.h>
#include <gtest/gtest.h>

#include "common/record/builder.h"
#include "ops/devices/alarm_devices.h"
#include "ops/devices/device_sheet.h"
#include "ops/devices/digest.h"
#include "ops/devices/rows.h"
#include "ops/devices/tracker.h"
#include "ops/devices/whole_device.h"

namespace edgelog::ops {
namespace {

constexpr std::int64_t minute = 60'000, hour = 60 * minute, day = 24 * hour, began = 1'800'000'000'000;
using Names = std::vector<std::string>;

// One site under a tracker, minute by minute, with its rows in a map.
struct Building {
  using Rows = std::map<std::string, std::string>;

  void send(const std::string& device, std::string_view value = R"({"temperature_c":21})", std::int64_t age = 0) {
    const std::string key = "ams/" + device;
    tracker->add({.offset = ++offset,
                  .time_ms = now - age,
                  .record = {.key = as_bytes(key), .value = as_bytes(value)},
                  .from_agent = true},
                 registry.source_number({"climate", PartitionIndex{0}}));
  }

  // An event that its device has dated.
  void send_dated(std::string_view value, std::int64_t age) {
    const std::string time = std::to_string(now - age);
    const std::vector<record::HeaderView> headers{{"edgelog.time", as_bytes(time)}, {"edgelog.clock", as_bytes("ok")}};
    record::BatchBuilder builder;
    builder.append(now, as_bytes("ams/logger"), as_bytes(value), headers);
    record::Compressor compressor;
    const Buffer batch = builder.finish({}, compressor);
    record::Scratch scratch;
    auto opened = record::open_records(batch, *record::parse_header(batch), scratch, 1 << 20);
    EventView event{.offset = ++offset, .time_ms = now, .from_agent = true};
    ASSERT(opened->next(event.record));
    tracker->add(event, registry.source_number({"climate", PartitionIndex{0}}));
  }

  // Each device sends every so many minutes.
  void live(std::int64_t time, const std::map<std::string, std::int64_t>& periods, bool present = true) {
    for (const std::int64_t end = now + time; now < end;) {
      now += minute;
      if (present) seen = now;
      tracker->pass(minute, {{"ams", {present, seen}}}, now);
      for (const auto& [device, period] : periods)
        if (now / minute % period == 0) send(device);
      tracker->update_states(into(site_rows));
      digest = digest_of(registry, [](const std::string&) { return true; }, now);
      ever_silent = ever_silent || !silent().empty() || site().written.silent;
    }
  }

  static Tracker::Write into(Rows& rows) {
    return [&rows](const std::string& key, const std::optional<std::string>& value) {
      rows.erase(key);
      if (value) rows[key] = *value;
    };
  }

  void restart() {
    tracker->sweep(INT64_MAX, into(device_rows));
    registry = {};
    json::Reader reader;
    for (const auto& [key, value] : site_rows)
      read_site_row(registry, reader, {.record = {.key = as_bytes(key), .value = as_bytes(value)}});
    for (const auto& [key, value] : device_rows)
      read_device_row(registry, reader, {.record = {.key = as_bytes(key), .value = as_bytes(value)}});
    tracker.emplace(registry, began);
  }

  Site& site() { return *registry.site("ams"); }
  Names silent() {
    Names names;
    for (const Device& device : site().devices)
      if (device.silent) names.push_back(device.name);
    return names;
  }

  // "name:state" of each row of the list.
  Names rows() {
    const std::vector<SiteDevices> sites{{.name = "ams", .present = true}};
    const auto listing = list(registry, sites, {});
    Names all;
    for (const auto& entry : listing->entries)
      all.push_back(fmt::format("{}:{}", entry.name, row_of(registry, sites, entry).state_name()));
    return all;
  }
  void set(const std::string& device, std::int64_t interval_ms) {
    device_rows[std::string(interval_prefix) + "ams/" + device] = interval_row("ams", interval_ms);
    restart();
  }

  Registry registry;
  std::optional<Tracker> tracker{std::in_place, registry, began};
  Rows site_rows, device_rows;
  Digest digest;
  std::int64_t now = began, seen = began, offset = 0;
  bool ever_silent = false;
};

const std::map<std::string, std::int64_t> usual{{"fast", 1}, {"hall", 4}, {"meter", 120}};

TEST(Devices, EachIsJudgedByItsOwnRhythm) {
  Building b;
  b.live(2 * day, usual);
  b.live(hour, {{"fast", 1}});
  EXPECT_EQ(b.silent(), Names{"hall"});
  b.live(6 * hour, {{"fast", 1}});
  EXPECT_EQ(b.silent(), (Names{"hall", "meter"}));
  EXPECT_EQ(b.digest.silent, 2);
  b.send("hall");
  EXPECT_EQ(b.silent(), Names{"meter"});
}

TEST(Devices, OneThatDiesOnItsFirstDayIsSilentADayLater) {
  Building b;
  b.live(20 * hour, usual);
  b.live(21 * hour, {{"fast", 1}});
  EXPECT_FALSE(b.ever_silent);
  b.live(4 * hour, {{"fast", 1}});
  EXPECT_EQ(b.silent(), (Names{"hall", "meter"}));
}

TEST(Devices, SilenceIsJudgedOnlyWhereItMeansSomething) {
  Building b;
  const auto learn = [&](const std::string& key, const std::string& value) {
    b.tracker->learn_duties({.record = {.key = as_bytes(key), .value = as_bytes(value)}});
  };
  for (const std::int64_t hours : {3, 9, 4, 14, 3, 7}) {
    for (const char* device : {"lamp", "door", "smoke", "freezer"}) b.send(device, R"({"state":"on"})");
    b.live(hours * hour, {{"hall", 30}, {"meter", 360}});
  }
  learn("/detectors/ams/smoke", detectors_row({{"smoke", "Smoke", 0, Detector::State::quiet}}));
  for (const DeviceRule& rule : {DeviceRule{"ams/freezer", "temperature_c", DeviceRule::Test::above, "-15"},
                                 DeviceRule{"ams/door", "entry", DeviceRule::Test::entry, "22:00-06:00"}})
    learn(rule_key(rule), encode(rule));
  b.live(3 * day, {{"hall", 30}});
  EXPECT_EQ(b.silent(), (Names{"freezer", "meter", "smoke"}));
  EXPECT_EQ(b.site().written.silent_with_rule, 1);
  EXPECT_TRUE(b.site().written.has_own_rules);
}

TEST(Devices, AnIrregularSensorNeedsNoRuleButWhatIsOnlyUnusedStaysQuiet) {
  Building b;
  for (const std::int64_t hours : {3, 7, 4, 14, 3, 7, 4, 9, 3, 5, 8}) {
    b.send("cellar");
    b.send("tank", R"({"level_cm":80})");
    b.send("attic/temperature_c");
    b.send("plug", R"({"state":"on","power_w":40,"energy_wh":9})");
    b.send("door", R"({"open":true,"battery_percent":90})");
    b.send("valve", R"({"setpoint_c":21})");
    b.live(minute, {});
    b.send("attic/battery_percent", R"({"battery_percent":90})");
    b.live(hours * hour, {{"hall", 30}});
  }
  EXPECT_FALSE(b.ever_silent);
  b.restart();
  b.live(3 * day, {{"hall", 30}});
  EXPECT_EQ(b.silent(), (Names{"attic/temperature_c", "cellar", "tank"}));
  EXPECT_EQ(b.site().written.silent_devices, 3);
}

TEST(Devices, OneThatReportsOnlyChangesIsUnheardAfterTwoWeeksAlsoAcrossARestart) {
  Building b;
  for (const char* device : {"window", "hatch"}) b.send(device, R"({"open":false})");
  b.live(7 * day, {{"hall", 30}});
  b.restart();
  b.site().intervals["hatch"] = Site::exempt;
  b.live(7 * day - hour, {{"hall", 30}});
  EXPECT_TRUE(b.digest.empty());
  b.live(2 * hour, {{"hall", 30}});
  ASSERT_EQ(b.digest.unheard.size(), 1U);
  EXPECT_TRUE(b.digest.unheard[0].line.starts_with("ams/window: last event 14 d")) << b.digest.unheard[0].line;
  b.send("window", R"({"open":true})");
  b.live(minute, {});
  EXPECT_TRUE(b.digest.empty());
}

TEST(Devices, ASiteOfLampsCanFallSilentAndADeviceThatLeavesIsNoNewOne) {
  Building b;
  b.send("lamp");
  b.send("door");
  b.send("bridge/0x00158d0001", R"({"event":"device_leave"})");
  b.live(day + hour, {});
  EXPECT_TRUE(b.site().written.silent);
  EXPECT_EQ(b.site().written.devices, 2);
}

TEST(Devices, AFlatBatteryDoesNotBecomeTheRhythm) {
  Building b;
  b.live(2 * day, usual);
  b.live(3 * day, {{"fast", 1}, {"meter", 120}});
  b.live(hour, usual);
  b.restart();
  b.live(hour, {{"fast", 1}, {"meter", 120}});
  EXPECT_EQ(b.silent(), Names{"hall"});
}

TEST(Devices, AnIntervalReplacesTheRhythmAndAnExemptDeviceIsNeverSilent) {
  Building b;
  b.live(hour, {{"fast", 1}, {"freezer", 5}, {"exit", 30}});
  b.set("freezer", 5 * minute);
  b.set("exit", Site::exempt);
  b.live(20 * minute, {{"fast", 1}});
  EXPECT_EQ(b.rows(), (Names{"exit:ok", "fast:learning", "freezer:silent"}));
  EXPECT_NE(b.digest.overdue, 0);
  b.live(2 * day, {{"fast", 1}});
  EXPECT_EQ(b.silent(), Names{"freezer"});
}

TEST(Devices, ADeviceAndItsKeysAreOneRowWhichItsHubCanCallOffline) {
  Building b;
  b.send("floor/smoke-1", R"({"smoke":false})");
  b.send("floor/smoke-1/action", R"({"action":"test"})");
  b.send("floor/smoke-2", R"({"smoke":false})");
  b.live(minute, {});
  b.send("floor/smoke-1/online", R"({"online":false})");
  b.restart();
  b.live(minute, {});
  EXPECT_EQ(b.rows(), (Names{"floor/smoke-1:offline", "floor/smoke-2:learning"}));
  EXPECT_EQ(b.site().written.devices, 2);
  EXPECT_EQ(b.site().written.silent_devices, 1);
  b.send("floor/smoke-1", R"({"smoke":false})");
  EXPECT_EQ(b.rows(), (Names{"floor/smoke-1:learning", "floor/smoke-2:learning"}));
}

TEST(Devices, ADeadProbeShowsAlthoughItsDeviceLives) {
  Building b;
  b.send("barn/online", R"({"online":true})");
  b.send("barn/action", R"({"action":"single"})");
  b.live(2 * day, {{"barn/probe-1", 5}, {"barn/probe-2", 5}});
  EXPECT_EQ(b.rows(), Names{"barn:ok"}) << "keys that are rarely used must not make it silent";
  b.live(hour, {{"barn/probe-1", 5}});
  EXPECT_EQ(b.rows(), Names{"barn:silent"});
}

TEST(Devices, TheKeysOfTheShippedMappingsNameTheirDevice) {
  const auto device_of = [](std::string_view key, std::string_view topic, std::string_view field) {
    const json::Field fields[] = {{field, {}}};
    return key.substr(0, device_name_bytes(key, topic, fields));
  };
  EXPECT_EQ(device_of("plus1pm-a8/switch:0/power_w", "energy", "power_w"), "plus1pm-a8");
  EXPECT_EQ(device_of("0102030405060708/status", "lorawan-network", "x"), "0102030405060708");
  EXPECT_EQ(device_of("farm/tank/2", "lorawan", "port"), "farm/tank");
  EXPECT_EQ(device_of("lobby/1/access", "doors", "event"), "lobby/1");
  EXPECT_EQ(device_of("plant/line/oven/metric/Door", "sparkplug", "state"), "plant/line/oven");
  EXPECT_EQ(device_of("hall/left", "doors", "open"), "");
}

TEST(Devices, AWeekOfflineMakesNoDeviceSilentAndTeachesNoRhythm) {
  Building b;
  b.live(2 * day, usual);
  b.live(7 * day, {}, false);
  b.send("hall", "{}", 7 * day - minute);  // the site's last event before it lost its power
  b.live(day, usual);
  EXPECT_FALSE(b.ever_silent);
  b.live(hour, {{"fast", 1}});
  EXPECT_EQ(b.silent(), Names{"hall"});
}

TEST(Devices, ALinkThatDiesUnnoticedMakesNoDeviceSilent) {
  Building b;
  b.live(2 * day, usual);
  for (int i = 0; i < 90; ++i) b.tracker->pass(minute, {{"ams", {true, b.seen}}}, b.now += minute);
  b.tracker->update_states(Building::into(b.site_rows));
  EXPECT_EQ(b.silent(), Names{});
  b.live(hour, {}, false);
  b.live(day, usual);
  EXPECT_FALSE(b.ever_silent);
}

TEST(Devices, ADeadHubSilencesTheSiteAndNotItsDevices) {
  Building b;
  b.live(2 * day, usual);
  b.live(3 * day, {});
  EXPECT_TRUE(b.site().written.silent);
  b.restart();
  b.live(minute, {});
  EXPECT_TRUE(b.site().written.silent);
  EXPECT_EQ(b.silent(), Names{});
  b.ever_silent = false;
  b.live(day, usual);
  EXPECT_FALSE(b.ever_silent);
  b.live(hour, {});
  EXPECT_TRUE(b.site().written.silent) << "the outage was taken for its rhythm";
}

TEST(Devices, TheOnlyDeviceOfASiteCanFallSilent) {
  Building b;
  b.live(2 * day, {{"hall", 4}});
  b.live(hour, {});
  b.restart();
  b.live(minute, {});
  EXPECT_EQ(b.silent(), Names{"hall"});
  EXPECT_FALSE(b.site().written.silent);
}

TEST(Devices, ARestartKeepsRhythmAndSilence) {
  Building b;
  b.live(2 * day, usual);
  b.live(4 * hour, {{"fast", 1}});
  b.now += 7 * day;  // nobody watches
  b.restart();
  b.live(hour, {{"fast", 1}});
  EXPECT_EQ(b.silent(), Names{"hall"});
  b.live(2 * hour, {{"fast", 1}});
  EXPECT_EQ(b.silent(), (Names{"hall", "meter"}));
}

TEST(Rhythm, WeekendsAreLearntAtTheThirdAndForgottenAfterThreeActiveWeeks) {
  Rhythm rhythm;
  for (int i = 0; i < 30; ++i) rhythm.add(hour, began);
  for (const int week : {0, 1, 2}) {
    EXPECT_EQ(rhythm.limit_ms(), 3 * hour);
    rhythm.add((60 + week) * hour, began + week * (7 * day));
  }
  EXPECT_EQ(rhythm.limit_ms(), 186 * hour);
  for (const int week : {5, 9}) rhythm.add(hour, began + week * (7 * day));
  EXPECT_EQ(rhythm.limit_ms(), 186 * hour);
  rhythm.add(minute, began + 70 * day);
  EXPECT_EQ(rhythm.limit_ms(), 3 * hour);
  for (int i = 0; i < 5; ++i) rhythm.add(6 * day, began + 70 * day);
  EXPECT_EQ(rhythm.limit_ms(), 3 * hour) << "long outages are no rhythm, however often they come";
}

TEST(Devices, TheLatestEventOfEachSetOfFieldsIsRemembered) {
  Building b;
  b.send("hall", R"({"a":1,"battery_percent":9.6})");
  b.send("hall", R"({"b":1})");
  b.send("hall", R"({"battery_percent":"full","a":2})");
  const Device& hall = b.site().devices.at(0);
  ASSERT_EQ(hall.latest.size(), 2U);
  EXPECT_EQ(hall.latest[0].offset, 2);
  EXPECT_EQ(hall.latest[1].offset, 3);
  EXPECT_EQ(hall.battery_percent, 10);
  EXPECT_TRUE(hall.low_battery());
  for (int i = 0; i < 20; ++i) b.send("hall", fmt::format(R"({{"f{}":1}})", i));
  EXPECT_EQ(hall.latest.size(), Device::latest_max);
}

TEST(Devices, ASiteBeyondItsLimitSaysSoAndASweepMissesNobody) {
  Building b;
  for (std::size_t i = 0; i <= Registry::site_devices_max; ++i) b.send(fmt::format("d{:05}", i));
  b.live(minute, {});
  EXPECT_TRUE(b.site().written.overfull);
  int steps = 1;
  for (; !b.tracker->sweep(3000, Building::into(b.device_rows)); ++steps) b.send("d00000");
  EXPECT_EQ(steps, 4);
  EXPECT_EQ(b.device_rows.size(), Registry::site_devices_max);
}

TEST(Registry, BothSiteAndDeviceMayContainSlashes) {
  Registry registry;
  registry.device(*registry.site("campus"), "north/door");
  registry.site("campus/north");
  EXPECT_EQ(registry.size(), 0U);
  EXPECT_EQ(registry.site_of("campus/north/hall/left"), "campus/north");
  EXPECT_EQ(registry.site_of("campus/hall/left"), "campus");
  EXPECT_EQ(registry.site_of("/hall"), "");
}

TEST(DeviceList, PagesAgreeWithTheWholeListAndSearchIgnoresCase) {
  Building b;
  for (int i = 0; i < 500; ++i)
    b.send(fmt::format("Room-{}", i), fmt::format(R"({{"battery_percent":{}}})", i * 37 % 101));
  b.send("KÜCHE");
  const std::vector<SiteDevices> sites{{.name = "ams", .present = true}};
  for (const char* sort : {"name", "-name", "battery", "-urgency"}) {
    const auto whole = list(b.registry, sites, {{"", "", sort}}),
               page = list(b.registry, sites, {{"", "", sort}, "", 7});
    ASSERT_EQ(page->entries.size(), 7U);
    for (std::size_t i = 0; i < 7; ++i) EXPECT_EQ(page->entries[i].name, whole->entries[i].name) << sort;
  }
  EXPECT_EQ(list(b.registry, sites, {{"", "S/room-49"}})->matching, 11);
  EXPECT_EQ(list(b.registry, sites, {{"", "küche"}})->matching, 1);
  EXPECT_EQ(list(b.registry, {{.name = "ams"}}, {{"site_away"}})->matching, 501);
  EXPECT_FALSE(list(b.registry, sites, {{"asleep"}}));
}

TEST(DeviceList, ValuesAreMergedButHappeningsAreNot) {
  std::vector<Reading> readings;
  json::Reader reader;
  for (std::int64_t time_ms = 0;
       const char* value : {R"({"open":false})", R"({"event":"badge","person":"p1"})", R"({"event":"forced"})"})
    add_readings(readings, reader, {.time_ms = ++time_ms, .value = value}, "doors");
  EXPECT_EQ(readings_text(readings), "open=false event=forced");
}

TEST(DeviceSheet, EachFieldHasAColumnAndNoTextIsAFormula) {
  DeviceSheet sheet([](std::int64_t) { return "then"; }, ',');
  json::Reader reader;
  for (const char* value : {R"({"c":-3.50})", R"json({"extra":{"=x":"@SUM(1)"},"site":true})json"}) {
    DeviceRow row{.site = "ams", .device = {.name = "=hall", .last_ms = 1}};
    add_readings(row.readings, reader, {.value = value}, "climate");
    sheet.add(row);
  }
  std::string text;
  sheet.write([&](std::string_view line) { text += line; });
  EXPECT_EQ(text.substr(3),
            "site,device,status,last_event,silent_after_s,battery_percent,battery_low,c,extra.=x,value.site\r\n"
            "ams,'=hall,ok,then,,,,-3.50,,\r\nams,'=hall,ok,then,,,,,'@SUM(1),true\r\n");
}

TEST(Devices, AnOlderReadingReplacesNoValueUntilItsClockProvesToBeSetBack) {
  Building b;
  b.send_dated(R"({"c":21,"battery_percent":90})", 0);
  const std::int64_t live = b.offset;
  b.restart();
  b.send_dated(R"({"c":5,"battery_percent":3})", 900 * day);
  b.send_dated(R"({"c":5})", 899 * day);
  EXPECT_EQ(b.site().devices[0].latest.back().offset, live);
  EXPECT_FALSE(b.site().devices[0].low_battery());
  for (const bool proven : {false, true}) {
    b.now += hour;
    b.send_dated(R"({"c":5,"battery_percent":3})", day);
    EXPECT_EQ(b.site().devices[0].latest.back().offset, proven ? b.offset : live);
    EXPECT_EQ(b.site().devices[0].low_battery(), proven);
  }
}

TEST(Devices, ADeadHubIsCountedOnceAndItsDetectorsAreNotInTheDigest) {
  Building b;
  b.send("hub/online", R"({"online":false,"hub":true})");
  b.send("hall/online", R"({"online":false,"via":"hub"})");
  b.restart();
  b.live(minute, {});
  EXPECT_EQ(b.rows(), (Names{"hall:offline", "hub:offline"}));
  EXPECT_EQ(b.site().written.dead_hubs, 1);
  EXPECT_EQ(b.digest.silent, 0);
  b.send("hub/online", R"({"online":true,"hub":true})");
  b.live(minute, {});
  EXPECT_EQ(b.site().written.dead_hubs, 0);
}

TEST(Devices, AnUnavailableEntityIsOfflineUntilItsNextReading) {
  Building b;
  b.send("hall", R"({"state":"unavailable"})");
  EXPECT_EQ(b.rows(), Names{"hall:offline"});
  b.send("hall", R"({"state":"off"})");
  EXPECT_EQ(b.rows(), Names{"hall:learning"});
}

TEST(Devices, AnAlarmNamesItsDeviceOnlyToThoseWhoSeeItInTheList) {
  Building b;
  b.send("hall/smoke", R"({"smoke":true})");
  b.site().devices[0].sender = 7;
  View view;
  const auto named = [&](const View* by) {
    return AlarmDevices(by).find(b.registry, "ams", alarm_key_hash("ams/hall/smoke")).key;
  };
  EXPECT_EQ(named(nullptr), "ams/hall");
  view.whole_sites.insert("ams");
  EXPECT_EQ(named(&view), "");
  view.senders[7]["ams"] = true;
  EXPECT_EQ(named(&view), "ams/hall");
  view.whole_sites.clear();
  EXPECT_EQ(named(&view), "");
}

}  // namespace
}  // namespace edgelog::ops
