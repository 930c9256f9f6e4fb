#include <gmock/gmock.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr std::int64_t minute_ms = 60'000;

class SensingTest : public testing::Test, protected Watchtower {
 protected:
  void say(const std::string& key, const std::string& value) {
    publish(key, value);
    turn();
  }
  void degrees(std::string_view number, std::int64_t age_ms = 0, const std::string& key = "ams/freezer") {
    publish(key, fmt::format(R"({{"temperature_c":{}}})", number), age_ms);
    turn();
  }
  static DeviceRule freezer_limit(std::int64_t for_ms = 0) {
    return {"*/freezer*", "temperature_c", DeviceRule::Test::above, "-15", {}, for_ms};
  }
  static DeviceRule cellar_leak() {
    return {.devices = "ams/cellar", .field = "decoded.leakage_status", .words = {"leak"}, .alarm = "water_leak"};
  }
  std::vector<std::string> listed(std::string_view key) {
    std::vector<DetectorRow> rows;
    add_detector_rows(alarms->sensing().table(), key, rows);
    std::vector<std::string> all;
    for (const DetectorRow& row : rows)
      all.push_back(fmt::format("{} {}", row.detector.title, row.detector.state_name()));
    return all;
  }
  std::size_t open_alarms() { return alarm_journal->open_for({"any"}).size(); }
  std::int64_t unusable() { return alarms->sensing().unusable_devices(); }

  const std::string too_warm = "temperature_c above -15 at ams/freezer";
};

TEST_F(SensingTest, FlagsRaiseAndEndAsDevicesWriteThem) {
  const std::pair<const char*, const char*> forms[] = {
      {"1", "0"}, {R"("true")", R"("False")"}, {R"("ON")", R"("OFF")"}, {R"("1")", "0.0"}, {R"(" yes")", "false"}};
  for (int device = 0; const auto& [on, off] : forms) {
    const std::string key = fmt::format("ams/{}", ++device);
    say(key, fmt::format(R"({{"smoke":{}}})", on));
    for (const char* nothing : {"null", R"("unavailable")", R"("")"})
      say(key, fmt::format(R"({{"smoke":{}}})", nothing));
    EXPECT_EQ(open_alarms(), 1U) << on;
    say(key, fmt::format(R"({{"smoke":{}}})", off));
    EXPECT_EQ(last().title, "Resolved: Smoke at " + key);
  }
  say("ams/sink", R"({"waterLeak":true})");
  EXPECT_EQ(last().title, "Water leak at ams/sink");
  EXPECT_EQ(unusable(), 0);
}

TEST_F(SensingTest, AMetersNumbersRaiseNothingAlsoAfterARestart) {
  say("ams/meter", R"({"gas":0.4})");
  say("ams/hall", R"({"smoke":true})");  // saves the place in the events
  restart();
  say("ams/meter", R"({"gas":1})");
  pass(2 * wait_ms);
  EXPECT_THAT(titles(), ElementsAre("Smoke at ams/hall"));
  EXPECT_THAT(listed("ams/meter"), IsEmpty());
  say("ams/meter", R"({"gas":true})");
  say("ams/meter", R"({"gas":0})");
  EXPECT_EQ(last().title, "Gas at ams/meter");
}

TEST_F(SensingTest, AHigherNumberEndsNoAlarmButWithdrawsOneFromBeforeTheFirstStart) {
  for (const char* value : {R"({"gas":1})", R"({"gas":2})"}) publish("ams/meter", value, minute_ms);
  call_events_old();
  for (const char* value : {R"({"gas":1})", R"({"gas":2})", R"({"gas":0})"}) publish("ams/kitchen", value);
  turn();
  EXPECT_THAT(titles(), ElementsAre("Gas at ams/kitchen"));
  EXPECT_THAT(last().body, HasSubstr("It stays open until"));
}

TEST_F(SensingTest, AnUnusableFieldGetsOneWarningWithItsDeviceUntilARuleExplainsIt) {
  for (int i = 0; i < 3; ++i) {
    say("ams/kitchen", R"({"smoke":"heavy"})");
    say("ams/kitchen", R"({"smoke":false})");
    pass(2 * wait_ms);
    restart();
  }
  EXPECT_THAT(titles(), ElementsAre("A field looks like an alarm, but raises none: ams"));
  EXPECT_THAT(last().body, testing::AllOf(HasSubstr("field smoke"), HasSubstr("Device: ams/kitchen"),
                                          HasSubstr("edgelog device set")));
  for (const auto& [key, value] : records) EXPECT_THAT(key + value, Not(HasSubstr("kitchen")));
  set({.devices = "ams/kitchen", .field = "smoke", .words = {"mild", "heavy"}, .alarm = "smoke"});
  say("ams/kitchen", R"({"smoke":"Heavy"})");
  EXPECT_EQ(last().title, "Smoke at ams/kitchen");
  pass(2 * wait_ms);
  EXPECT_THAT(last().title, testing::StartsWith("Resolved: A field"));
}

TEST_F(SensingTest, SimilarNamesAreReportedAndReadingsAreNot) {
  for (const char* harmless :
       {R"({"smoke_density":3,"co2_alarm":true,"timestamp":1,"gas_value":1})", R"({"decoded":{"gas":412.5}})",
        R"({"co":0,"water":1,"total_gas":0,"medium":"water"})", R"({"smoke_state":"ok","smoke":false})",
        R"({"extra":{"gas":0,"alarm":30,"alarm_volume":"low"}})"})
    say("ams/harmless", harmless);
  EXPECT_EQ(unusable(), 0);
  std::int64_t count = 0;
  for (const char* similar :
       {R"({"decoded":{"leakage_status":"normal"}})", R"({"leak":false})", R"({"smoke":[1]})", R"({"fireAlarm":0})",
        R"({"extra":{"smoke":"mild"}})", R"({"water_leak":255})", R"({"tamper":false,"extra":{"alarm_1":false}})",
        R"({"extra":{"leak_state":"dry"}})", R"({"sos":false})", R"({"a":{"b":{"c":{"smoke":true}}}})",
        R"({"all":[{"type":"smoke"}]})", R"({"alarms":[]})", R"({"CO":true})", R"({"kitchen_smoke":0})",
        R"({"water_detected":1})", R"({"event":"FireWarning"})", R"({"type":"smoke","value":0})"}) {
    say(fmt::format("ams/{}", ++count), similar);
    EXPECT_EQ(unusable(), count) << similar;
  }
  set({.devices = "ams/*", .field = "leak", .alarm = "none"});
  write_device_record("ams/1", std::nullopt);
  turn();
  EXPECT_EQ(unusable(), count - 2);
  EXPECT_EQ(open_alarms(), 0U);
}

TEST_F(SensingTest, AFieldThatAMappingHasUsedGetsNoWarningInEitherOrder) {
  say("ams/a", R"({"water_leak":false,"extra":{"alarm_1":false}})");
  say("ams/b/smoke_alarm_1", R"({"smoke":false})");
  say("ams/b", R"({"extra":{"smoke_alarm_1":false}})");
  say("ams/c", R"({"extra":{"smoke_alarm_1":false}})");
  say("ams/c/smoke_alarm_1", R"({"smoke":false})");
  say("ams/d/flood:0/water_leak", R"({"water_leak":false})");
  say("ams/d/flood:0/action", R"({"action":"flood.alarm"})");
  EXPECT_EQ(unusable(), 0);
}

TEST_F(SensingTest, AFlagWhoseKeyNamesAnAlarmIsReportedUntilItsClassIsKnown) {
  for (const char* harmless : {"ams/gas", "ams/electric fire", "ams/automation.mail_on_smoke", "ams/smoke/mute"})
    say(harmless, R"({"state":"on"})");
  say("ams/hall smoke", R"({"state":"21.5","value":21.5})");
  EXPECT_EQ(unusable(), 0);
  for (const char* key :
       {"ams/binary_sensor.smoke_sensor_158d0001", "ams/binary_sensor.hall_smoke_2", "ams/n/Gas Alarm"})
    say(key, R"({"state":"off"})");
  EXPECT_EQ(unusable(), 3);
  say("ams/n/Gas Alarm", R"({"state":"off","gas":false})");
  EXPECT_EQ(unusable(), 2);
}

TEST_F(SensingTest, OneChannelsAllClearEndsNoOtherChannel) {
  say("ams/cellar", R"({"water_leak_1":true,"water_leak_2":true})");
  restart();
  say("ams/cellar", R"({"water_leak_2":false,"water_leak":false})");
  EXPECT_EQ(open_alarms(), 1U);
  say("ams/cellar", R"({"water_leak_1":false})");
  EXPECT_EQ(open_alarms(), 0U);
}

TEST_F(SensingTest, AKeypadsActionRaisesNoSecondAlarm) {
  say("ams/keypad/action", R"({"action":"disarm","tamper":true})");
  restart();
  say("ams/keypad", R"({"tamper":true})");
  say("ams/keypad", R"({"tamper":false})");
  EXPECT_THAT(titles(), ElementsAre("Tampering at ams/keypad/action", "Resolved: Tampering at ams"));
}

TEST_F(SensingTest, EachPulseAndEachDuressIsTold) {
  for (const char* value : {R"({"tamper":true,"state":"Pulse"})", R"({"tamper":true,"event":"tamper"})",
                            R"({"tamper":true,"state":"Start"})", R"({"event":"duress","person":"7"})",
                            R"({"duress":true,"momentary":true})", R"({"duress":true,"momentary":true})"}) {
    say("ams/door", value);
    pass(3 * wait_ms);
  }
  EXPECT_THAT(titles(), ElementsAre("Tampering at ams/door", "Tampering at ams/door", "Tampering at ams/door",
                                    "Duress at ams/door", "Duress at ams/door", "Duress at ams/door"));
}

TEST_F(SensingTest, ASelfTestSendsNothingAndIsInTheHistory) {
  for (const char* flag : {R"("test":true)", R"("extra":{"test":true})", R"("extra":{"self_test":"checking"})"}) {
    say("ams/hall", fmt::format(R"({{"smoke":true,{}}})", flag));
    EXPECT_THAT(listed("ams/hall"), ElementsAre("Smoke on")) << flag;
    restart();
    pass(30'000);
    say("ams/hall", R"({"smoke":false})");
    pass(2 * minute_ms);
  }
  EXPECT_THAT(titles(), IsEmpty());
  const auto is_test = [](const auto& record) {
    return record.first.starts_with(past_prefix) && record.second.find("testing itself") != std::string::npos;
  };
  EXPECT_EQ(std::ranges::count_if(records, is_test), 3);
}

TEST_F(SensingTest, AFireDuringATestIsToldAfterAMinuteAlsoIfItsSiteHasGone) {
  say("ams/hall", R"({"smoke":true,"carbon_monoxide":true,"test":true})");
  sites["ams"].present = false;
  pass(minute_ms + 10'000);
  EXPECT_THAT(last().body, testing::AllOf(HasSubstr("smoke=true"), HasSubstr("carbon_monoxide=true")));
  say("ams/hall", R"({"smoke":true,"carbon_monoxide":false,"test":true})");
  EXPECT_EQ(open_alarms(), 1U);
}

TEST_F(SensingTest, ATestThatIsOverOrOldDelaysNothing) {
  say("ams/hall", R"({"smoke":true,"test":true})");
  say("ams/hall", R"({"smoke":true,"test":false})");
  say("ams/attic", R"({"smoke":false,"test":true})");
  pass(minute_ms);
  restart();
  say("ams/attic", R"({"smoke":true,"test":true})");
  say("ams/door", R"({"tamper":true,"test":true})");
  EXPECT_THAT(titles(), ElementsAre("Smoke at ams/hall", "Smoke at ams/attic", "Tampering at ams/door"));
}

TEST_F(SensingTest, ABacklogTellsTheFireThatOutlastedItsTest) {
  for (const auto& [smoke, age_s] : {std::pair(true, 900), {false, 890}, {true, 600}, {false, 300}})
    publish("ams/hall", fmt::format(R"({{"smoke":{0},"test":{0}}})", smoke), age_s * std::int64_t{1000});
  turn();
  EXPECT_THAT(titles(), ElementsAre("Over by now: Smoke at ams/hall, 10 min ago"));
  EXPECT_THAT(last().body, Not(HasSubstr("It was raised")));
}

TEST_F(SensingTest, SmokeThatNeverEndsIsToldAgainEachDayAndALeakIsNot) {
  for (int hour = 0; hour < 50; ++hour) {
    say("ams/hall", R"({"smoke":true})");
    say("ams/cellar", R"({"water_leak":true})");
    turn(60 * minute_ms);
  }
  EXPECT_THAT(titles(),
              ElementsAre("Smoke at ams/hall", "Water leak at ams/cellar", "Smoke at ams/hall", "Smoke at ams/hall"));
  EXPECT_THAT(last().body, HasSubstr("has not ended the last alarm for a day"));
  EXPECT_EQ(open_alarms(), 2U);
}

TEST_F(SensingTest, AMutedTamperLeavesItsSmokeAndOtherDevicesAlone) {
  mute({"ams", "stuck", "me", now_ms + minute_ms, false, "Tampering", {alarm_key_hash("ams/hall")}});
  say("ams/hall", R"({"tamper":true,"smoke":true})");
  say("ams/attic", R"({"tamper":true})");
  EXPECT_THAT(titles(), ElementsAre("Smoke at ams/hall", "Tampering at ams/attic"));
  EXPECT_FALSE(mutes.mutes("ams", Level::warning, now_ms));
  pass(minute_ms);
  EXPECT_EQ(last().title, "Tampering at ams/hall");
}

TEST_F(SensingTest, AnAlarmWithTheLongestTitleCanBeMuted) {
  const DeviceRule rule{.devices = "ams/hall", .field = std::string(128, 'f'), .words = {std::string(128, 'w')}};
  set(rule);
  mute({"ams", "stuck", "me", now_ms + minute_ms, false, rule.title(), {alarm_key_hash("ams/hall")}});
  say("ams/hall", fmt::format(R"({{"{}":"{}"}})", rule.field, rule.words[0]));
  EXPECT_THAT(titles(), IsEmpty());
  pass(minute_ms);
  EXPECT_EQ(titles().size(), 1U);
}

TEST_F(SensingTest, ACaretakersMuteDoesNotReplaceAnOperators) {
  mute("ams", 10 * minute_ms, true);
  mute({.site = "ams", .why = "test", .by = "caretaker", .until_ms = now_ms + 1, .caretaker = true});
  EXPECT_TRUE(mutes.mutes("ams", Level::alarm, now_ms + minute_ms));
}

TEST_F(SensingTest, ARuleReadsANestedFieldUnderAnyKeyOfItsDevice) {
  set(cellar_leak());
  for (const char* status : {"leak", "unknown", "normal"}) {
    say("ams/cellar/85", fmt::format(R"({{"decoded":{{"leakage_status":"{}"}}}})", status));
    say("ams/cellar/86", R"({"decoded":{"leakage_status":"normal"}})");
  }
  EXPECT_THAT(titles(), ElementsAre("Water leak at ams/cellar/85", "Resolved: Water leak at ams/cellar/85"));
  EXPECT_EQ(unusable(), 0);
  say("ams/cellar-2", R"({"decoded":{"leakage_status":"leak"}})");
  EXPECT_EQ(open_alarms(), 0U);
}

TEST_F(SensingTest, ARuleReadsAnElementOfAList) {
  set({.devices = "ams/hub", .field = "zones.1.smoke", .alarm = "smoke"});
  say("ams/hub", R"({"zones":[{},{"smoke":true}]})");
  EXPECT_THAT(titles(), ElementsAre("Smoke at ams/hub"));
  EXPECT_EQ(unusable(), 0);
}

TEST_F(SensingTest, ARuleCanInvertAFlagAndALimitLeavesItAlone) {
  set({.devices = "ams/a", .field = "water_leak", .words = {"0"}, .alarm = "water_leak"});
  set({"ams/b", "smoke", DeviceRule::Test::above, "5"});
  say("ams/a", R"({"water_leak":true})");
  say("ams/a", R"({"water_leak":false})");
  say("ams/b", R"({"smoke":true})");
  EXPECT_THAT(titles(), ElementsAre("Water leak at ams/a", "Smoke at ams/b"));
}

TEST_F(SensingTest, ALimitDoesNotFlapAtItsEdge) {
  set(freezer_limit());
  degrees("-15");
  for (int i = 0; i < 20; ++i) {
    degrees(i % 2 == 0 ? "-14.9" : R"("-15.4")");
    pass(10 * minute_ms);
    if (i == 9) restart();
  }
  degrees("-16.5");
  EXPECT_THAT(titles(), ElementsAre(too_warm, HasSubstr("Resolved")));
}

TEST_F(SensingTest, AValueThatStaysJustWithinItsLimitEndsTheAlarmAfterAnHour) {
  set({"ams/mains", "voltage_v", DeviceRule::Test::below, "220"});
  say("ams/mains", R"({"voltage_v":210})");
  say("ams/mains", R"({"voltage_v":228})");
  pass(61 * minute_ms);
  EXPECT_EQ(open_alarms(), 1U);
  say("ams/mains", R"({"voltage_v":229})");
  EXPECT_EQ(open_alarms(), 0U);
}

TEST_F(SensingTest, TheTimeElapsesWithoutEventsAndThroughARestart) {
  set(freezer_limit(10 * minute_ms));
  degrees("-5");
  pass(9 * minute_ms);
  degrees("-18");
  degrees("-4");
  pass(9 * minute_ms);
  EXPECT_THAT(listed("ams/freezer"), ElementsAre("temperature_c above -15 waiting"));
  restart();
  pass(2 * minute_ms);
  restart();
  pass(2 * minute_ms);
  EXPECT_THAT(titles(), ElementsAre(too_warm));
  degrees("-18");
  EXPECT_EQ(open_alarms(), 0U);
}

TEST_F(SensingTest, ABacklogIsJudgedByItsOwnTimes) {
  set(freezer_limit(10 * minute_ms));
  degrees("-5");
  sites["ams"].present = false;
  pass(120 * minute_ms);
  degrees("-18", 115 * minute_ms);
  degrees("-5", 100 * minute_ms);
  degrees("-18", 95 * minute_ms);
  EXPECT_THAT(titles(), IsEmpty());
  for (const auto& [number, minutes] : {std::pair("-5", 60), {"-18", 40}}) degrees(number, minutes * minute_ms);
  sites["ams"].present = true;
  pass(minute_ms);
  EXPECT_THAT(titles(), ElementsAre(HasSubstr("Over by now: " + too_warm)));
  EXPECT_THAT(last().body, testing::AllOf(HasSubstr("lasted 20 min"), HasSubstr("temperature_c=-5")));
}

TEST_F(SensingTest, AClockThatIsAheadDelaysNoLimit) {
  set(freezer_limit(minute_ms));
  degrees("-5", -1000 * minute_ms);
  pass(2 * minute_ms);
  EXPECT_THAT(titles(), ElementsAre(too_warm));
}

TEST_F(SensingTest, ACrashBeforeTheDetectorsAreWrittenRaisesNoSecondAlarm) {
  set(freezer_limit());
  publish("ams/freezer", R"({"temperature_c":0})");
  turn(1000, false);
  turn();
  EXPECT_EQ(alarm_journal->notices().size(), 1U);
  EXPECT_THAT(listed("ams/freezer"), ElementsAre("temperature_c above -15 on"));
}

TEST_F(SensingTest, TheMostSpecificRuleAppliesAndTheOneThatItReplacesEndsItsAlarm) {
  set(freezer_limit());
  degrees("-12");
  degrees("-12", 0, "rtm/freezer-2");
  set({"ams/freezer", "temperature_c", DeviceRule::Test::above, "-10"});
  restart();
  degrees("-12");
  EXPECT_THAT(last().body, HasSubstr("Its rule was changed"));
  EXPECT_EQ(open_alarms(), 1U);
  write_device_record(rule_key(freezer_limit()), std::nullopt);
  turn();
  EXPECT_EQ(open_alarms(), 0U);
  EXPECT_THAT(listed("rtm/freezer-2"), IsEmpty());
}

TEST_F(SensingTest, ACaretakersLimitAppliesBesideAnOperatorsAndOnlyInItsTopics) {
  set(freezer_limit());
  DeviceRule own{"ams/freezer", "temperature_c", DeviceRule::Test::above, "10"};
  own.site = "ams";
  own.topics = {"climate"};
  set(own);
  degrees("20");
  EXPECT_EQ(open_alarms(), 1U);
  own.topics = {"ev*"};
  set(own);
  degrees("20");
  EXPECT_EQ(open_alarms(), 2U);
  own.devices = "ams/*";
  EXPECT_FALSE(check(own));
}

TEST_F(SensingTest, ACaretakersNewLimitJudgesTheLatestValueUnlessItHasSeenANewerOne) {
  const auto limit = [](const char* key, const char* edge, std::int64_t for_ms = 0) {
    DeviceRule rule{key, "temperature_c", DeviceRule::Test::above, edge, {}, for_ms};
    rule.site = "ams";
    return rule;
  };
  for (const char* key : {"ams/freezer", "ams/mended", "ams/slow"}) say(key, R"({"temperature_c":-9})");
  set(limit("ams/freezer", "-15"));
  set(limit("ams/mended", "-15"));
  set(limit("ams/slow", "-15", 600'000));
  say("ams/mended", R"({"temperature_c":-20})");
  for (const std::int64_t offset : {0, 1, 2, 0}) try_new_limits(offset);
  turn();
  EXPECT_EQ(titles(), std::vector{too_warm});
  EXPECT_THAT(listed("ams/slow"), ElementsAre("temperature_c above -15 waiting"));

  for (const char* edge : {"-14", "-15"}) {
    set(limit("ams/freezer", edge));
    turn();
    try_new_limits(0);
    pass(10'000);  // An alarm from an old event waits, in case its end follows.
    EXPECT_THAT(listed("ams/freezer"), ElementsAre(fmt::format("temperature_c above {} on", edge)));
    EXPECT_EQ(open_alarms(), 1U) << edge;
  }
  degrees("-20");
  EXPECT_EQ(open_alarms(), 0U);
}

TEST_F(SensingTest, AnOperatorsNewLimitJudgesTheLatestValueToo) {
  degrees("-9");
  set(freezer_limit());
  try_new_limits(0);
  turn();
  EXPECT_EQ(titles(), std::vector{too_warm});
}

TEST_F(SensingTest, ARuleThatMatchesNothingOrNoNumberSaysSo) {
  set(freezer_limit());
  set(cellar_leak());
  say("ams/cellar", R"({"decoded":{"status":"normal"}})");
  degrees(R"("-5 C")");
  const std::vector<DeviceRule> idle = idle_rules(alarms->sensing().table());
  ASSERT_EQ(idle.size(), 1U);
  EXPECT_EQ(idle[0].devices, "ams/cellar");
  EXPECT_EQ(unusable(), 1);
  degrees("-20");
  degrees(R"("error")");
  EXPECT_EQ(unusable(), 0);
}

TEST(DeviceRules, AFieldMayBeWrittenAsTheListShowsIt) {
  EXPECT_EQ((DeviceRule{"a/b", "85/decoded.x"}.field_in("a/b/85")), "decoded.x");
  EXPECT_EQ((DeviceRule{"a/b", "switch:0/power_w"}.field_in("a/b/switch:0/power_w")), "power_w");
  EXPECT_EQ((DeviceRule{"a/b", "85/decoded.x"}.field_in("a/b/185")), "85/decoded.x");
}

TEST_F(SensingTest, EachOfManyPatternsIsFoundOnceUntilItIsRemoved) {
  std::vector<DeviceRule> rules;
  for (const char* pattern : {"*", "a*", "*/room*", "ams/*", "*om-1*", "*room-room*", "*1*7", "ams/room-17*/x"})
    rules.push_back({pattern, pattern, DeviceRule::Test::above, "1"});
  for (int i = 0; i < 300; ++i) rules.push_back({fmt::format("*/room-{}", i), "t", DeviceRule::Test::above, "1"});
  for (const DeviceRule& rule : rules) set(rule);
  for (std::size_t removed = 0; removed < 9; ++removed) {
    turn();
    for (const char* key : {"ams/room-17", "ams/room-171/x", "b/room-room-room", "b/c", "b/*room-0", "b/room-0/a"}) {
      const auto covering = std::ranges::count_if(std::span(rules).subspan(removed),
                                                  [&](const DeviceRule& one) { return one.covers(key); });
      EXPECT_EQ(std::ssize(alarms->sensing().table().rules.matching(key, "events")), covering) << key;
    }
    write_device_record(rule_key(rules[removed]), std::nullopt);
  }
}

TEST(DeviceRules, MistakesAreRefused) {
  for (const char* limit : {"", "-15C", "2,5", "nan", "1e999"})
    EXPECT_FALSE(check({"a/b", "c", DeviceRule::Test::above, limit})) << limit;
  EXPECT_FALSE(check({"ams", "c"}));
  EXPECT_FALSE(check({.devices = "a/b", .field = "c", .alarm = "fire"}));
}

}  // namespace
}  // namespace edgelog::ops::watch
