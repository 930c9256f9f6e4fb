#include <gmock/gmock.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

constexpr const char *smoke_on = R"({"smoke":true})", *smoke_off = R"({"smoke":false})",
                     *forced = R"({"event":"forced"})";

class AlarmsTest : public testing::Test, protected Watchtower {
 protected:
  void say(const std::string& key, const std::string& value) {
    publish(key, value);
    turn();
  }
  void result(std::int64_t window_ms, const std::string& members) {
    publish("ams/freezer", fmt::format(R"({{"window_start_ms":{},{}}})", window_ms, members), 0, "Warm");
    turn();
  }
};

class Acknowledged : public AlarmsTest {
 protected:
  void acknowledge(const std::string& by, const std::string& note) {
    alarms->acknowledge(id, {by, note, true}, {now_ms, now_ms});
  }
  void raise_door() {
    say("ams/back", forced);
    id = alarm_journal->notices().begin()->second.cause;
  }
  std::vector<std::string> notes_in_history() {
    std::vector<std::string> notes;
    json::Reader reader;
    for (const auto& [key, value] : records)
      if (key.starts_with(past_prefix)) notes.push_back(decode_notice(reader, value)->note);
    return notes;
  }
  std::string id;
};

TEST_F(Acknowledged, NotesThatComeTogetherShareOneMessage) {
  raise_door();
  acknowledge("ada", "the wind");
  acknowledge("bo", "it is shut");
  turn();
  EXPECT_EQ(titles().size(), 2U);
  EXPECT_THAT(last().body, HasSubstr("ada has acknowledged it: the wind; bo adds: it is shut"));
  EXPECT_THAT(notes_in_history(), ElementsAre("the wind; bo adds: it is shut"));
}

TEST_F(Acknowledged, ANoteAfterTheEndIsKeptAndToldOnceAlsoAfterARestart) {
  raise_door();
  acknowledge("ada", "the wind");
  for (int repeat = 0; repeat < 2; ++repeat) {
    turn();
    restart();
    acknowledge("ada", "the wind");
    acknowledge("bo", "it is shut");
  }
  turn();
  EXPECT_EQ(titles().size(), 3U);
  EXPECT_THAT(last().body, HasSubstr("bo adds: it is shut"));
  EXPECT_THAT(notes_in_history(), ElementsAre("the wind; bo adds: it is shut"));
  EXPECT_TRUE(alarm_journal->notices().empty());
}

TEST_F(Acknowledged, ASecondNoteSendsNoMutedAlarm) {
  mute("ams", 60'000, true);
  raise_door();
  acknowledge("ada", "a drill");
  turn();
  acknowledge("bo", "it is shut");
  pass(120'000);
  EXPECT_TRUE(titles().empty());
  EXPECT_THAT(notes_in_history(), ElementsAre(testing::EndsWith("muted; bo adds: it is shut")));
}

TEST(AcknowledgementKeys, NoNoteAndNoCaretakerReplacesAnother) {
  std::set<std::string> keys;
  for (const Acknowledgement& one : {Acknowledgement{"root"}, {"ada", "", true}, {"ada", "a", true}, {"bo", "a", true}})
    EXPECT_EQ(acknowledged_id(*keys.insert(acknowledgement_key("17", one)).first), "17");
  EXPECT_EQ(keys.size(), 4U);
  EXPECT_TRUE(keys.contains("ack/17"));
}

TEST_F(AlarmsTest, SmokeIsToldAtOnceAndEndsOnlyWhenTheDeviceSaysSo) {
  say("ams/kitchen", smoke_on);
  EXPECT_THAT(last().body, HasSubstr("Site ams: region=north\n  smoke=true"));
  say("ams/kitchen", smoke_on);
  say("ams/kitchen", R"({"battery_percent":80})");
  say("ams/hall", smoke_off);
  restart();
  pass(3'600'000);
  EXPECT_THAT(titles(), ElementsAre("Smoke at ams/kitchen"));
  say("ams/kitchen", smoke_off);
  EXPECT_THAT(last().body, HasSubstr("Resolved: Smoke at ams"));
  for (const auto& [key, value] : records) EXPECT_THAT(key + value, Not(HasSubstr("kitchen")));
}

TEST_F(AlarmsTest, AForcedDoorStaysUntilItIsAcknowledgedAndTheNextIsToldAllTheSame) {
  say("ams/back", forced);
  say("ams/back", R"({"event":"closed","open":false})");
  say("ams/back", forced);
  alarms->acknowledge(last().news.opened.at(0).cause, {"me"}, {now_ms, now_ms});
  turn();
  say("ams/back", forced);
  EXPECT_THAT(titles(), ElementsAre("Door forced at ams/back", "Door forced at ams/back",
                                    "Acknowledged: Door forced at ams/back", "Door forced at ams/back"));
}

TEST_F(AlarmsTest, ADoorThatWasHeldOpenEndsWhenItClosesUnderItsOtherKey) {
  say("ams/lobby/0/alarm", R"({"event":"held_open"})");
  say("ams/lobby/0", R"({"open":false,"event":"closed"})");
  EXPECT_THAT(titles(),
              ElementsAre("Door held open at ams/lobby/0/alarm", "Resolved: Door held open at ams/lobby/0/alarm"));
}

TEST_F(AlarmsTest, OneThatBeganAndEndedWhileItsSiteWasAwayIsToldOnceWithItsAge) {
  publish("ams/cellar", R"({"water_leak":true})", 3 * 3'600'000);
  turn();
  publish("ams/cellar", R"({"water_leak":false})", 2 * 3'600'000 + 1000);
  pass(60'000);
  EXPECT_THAT(titles(), ElementsAre("Over by now: Water leak at ams/cellar, 3 h ago"));
  EXPECT_THAT(last().body, HasSubstr("lasted 1 h"));
}

TEST_F(AlarmsTest, ANewWatcherAndANewDestinationTellWhatIsStillOnAndNoHistory) {
  for (const char* value : {smoke_on, smoke_off, forced, R"({"tamper":true})"}) publish("ams/a", value, 86'400'000);
  call_events_old();
  turn();
  EXPECT_THAT(titles(), ElementsAre("Tampering at ams/a"));
  listeners[0].reachable = false;
  for (const char* value : {smoke_on, smoke_off}) say("ams/b", value);
  listeners.push_back({{"new"}});
  restart();
  turn();
  EXPECT_THAT(titles(1), ElementsAre("Tampering at ams"));
}

TEST_F(AlarmsTest, AFlappingSensorAndAStormAreGrouped) {
  for (int i = 0; i < 100; ++i) {
    say("ams/a", i % 2 == 0 ? smoke_on : smoke_off);
    if (i == 50) restart();
  }
  EXPECT_EQ(titles().size(), 5U);
  pass(wait_ms + 5000);
  EXPECT_THAT(last().body, HasSubstr("It was raised 48 times"));
  for (int i = 0; i < 500; ++i) publish(fmt::format("site-{}/door", i), i == 499 ? smoke_on : forced);
  turn();
  ASSERT_EQ(titles().size(), 8U);
  EXPECT_EQ(titles()[6], "Smoke at site-499/door");
  EXPECT_EQ(last().title, "499 alarms at 499 sites: Door forced");
}

TEST_F(AlarmsTest, SmokeThatHasClearedHasItsOwnMessageBesideAnOpenAlarm) {
  for (const char* value : {smoke_on, smoke_off}) publish("ams/kitchen", value);
  say("ams/back", forced);
  EXPECT_THAT(titles(), ElementsAre("Over by now: Smoke at ams/kitchen, 1 s ago", "Door forced at ams/back"));
}

TEST_F(AlarmsTest, WhatWaitsForADeadDestinationKeepsNoAlarmFromTheOthers) {
  listeners.push_back({{"dead"}, false});
  restart();
  for (std::int64_t i = 0; i < Alarms::site_alarms_max; ++i)
    for (const char* value : {smoke_on, smoke_off}) publish(fmt::format("ams/{}", i), value);
  turn();
  say("ams/back", forced);
  EXPECT_EQ(last().title, "Door forced at ams/back");
}

TEST_F(AlarmsTest, DoorsThatNobodyAcknowledgesLeaveRoomForSmoke) {
  for (std::int64_t i = 0; i <= Alarms::site_alarms_max; ++i) publish(fmt::format("ams/{}", i), forced);
  turn();
  EXPECT_THAT(alarms->problem(), HasSubstr("too many alarms at ams"));
  say("ams/kitchen", smoke_on);
  EXPECT_EQ(last().title, "Smoke at ams/kitchen");
}

TEST_F(AlarmsTest, AMuteSparesAlarmsUnlessItSaysSoAndThenTellsWhatIsStillOn) {
  mute("ams", 60'000, false);
  say("ams/a", smoke_on);
  mute("ams", 60'000, true);
  for (const char* value : {smoke_on, smoke_off}) say("ams/tested", value);
  say("ams/b", smoke_on);
  EXPECT_EQ(titles().size(), 1U);
  pass(60'000);
  EXPECT_THAT(titles(), ElementsAre("Smoke at ams/a", "Smoke at ams/b"));
}

TEST_F(AlarmsTest, ADestinationHearsOnlyOfItsLabelsAndItsLevel) {
  listeners = {{{"north", {{"region", {"east", "north"}}}}}, {{"rtm", {{"site", {"rtm"}}}, Level::alarm}}};
  findings = {{"offline", "rtm", "", unknown, "", "rtm"}, {"disk", "node 1"}};
  say("ams/a", smoke_on);
  say("rtm/a", smoke_on);
  pass(2 * wait_ms);
  EXPECT_THAT(titles(0), ElementsAre("Smoke at ams/a"));
  EXPECT_THAT(titles(1), ElementsAre("Smoke at rtm/a"));
}

TEST_F(AlarmsTest, AQuerysColumnRaisesAndEndsItAndNullChangesNothing) {
  result(10, R"("alarm":true)");
  result(20, R"("alarm":null)");
  result(30, R"("alarm":true)");
  result(10, R"("alarm":false)");  // a correction of the past
  EXPECT_EQ(titles().size(), 1U);
  result(40, R"("alarm":false)");
  result(30, R"("alarm":true)");
  result(5, R"("alarm":true)");  // late records show an earlier one
  EXPECT_THAT(titles(),
              ElementsAre("Warm at ams/freezer", "Resolved: Warm at ams/freezer", HasSubstr("Over by now: Warm")));
}

TEST_F(AlarmsTest, WithoutTheColumnOnlyARetractionEndsIt) {
  result(10, R"("c":1)");
  result(10, R"("c":2)");
  pass(3'600'000);
  result(10, R"("retracted":true)");
  EXPECT_THAT(titles(), ElementsAre("Warm at ams/freezer", "Resolved: Warm at ams/freezer"));
}

TEST_F(AlarmsTest, AnAlarmCarriesOnlyWhatItNeedsAndNeverASecret) {
  listeners.push_back({{.id = "guard", .personal = true}});
  publish("ams/front", R"({"event":"duress","pin_code":"774411","plate":"AB-12","code":5894,"battery_percent":80})");
  turn();
  const std::string plain = listeners.front().messages.back().body, whole = listeners.back().messages.back().body;
  EXPECT_THAT(plain, HasSubstr("battery_percent=80"));
  EXPECT_THAT(plain, testing::Not(testing::ContainsRegex("774411|AB-12|5894")));
  EXPECT_THAT(whole, testing::AllOf(HasSubstr("AB-12"), testing::Not(HasSubstr("774411"))));
}

TEST_F(AlarmsTest, MessagesSayWhoWasInvolvedOnlyOnRequest) {
  listeners.push_back({{.id = "guard", .personal = true}});
  publish("ams/back",
          R"({"event":"forced","person":"p-007","person_name":"p-007","card":"p-007","extra":{"n":"p-007"}})");
  publish("ams/side", R"({"event":"forced","badge_no":"p-007","EmployeeId":"p-007"})");
  publish("ams/front/p-007", R"({"denied":5})", 0, "Often denied", true);
  publish("p-007", R"({"who":"p-007","sites":2})", 0, "Badge at two sites", true);
  turn();
  for (const Format format : {Format::json, Format::teams, Format::ntfy, Format::alertmanager}) {
    EXPECT_THAT(post_of(last(), format).body, Not(HasSubstr("p-007")));
    EXPECT_THAT(post_of(listeners[1].messages.at(0), format).body, HasSubstr("p-007"));
  }
  for (const auto& [key, value] : records) EXPECT_THAT(key + value, Not(HasSubstr("p-007")));
}

TEST_F(AlarmsTest, AQuerysTextsReachOnlyADestinationThatAsks) {
  listeners = {{{"ops"}}, {{"guard"}}};
  listeners[1].audience.personal = true;
  publish("ams/gate", R"({"plate":"AB-12-CD","minutes":95})", 0, "Parked too long");
  turn();
  for (const Format format : {Format::json, Format::teams, Format::ntfy, Format::alertmanager}) {
    EXPECT_THAT(post_of(listeners[0].messages.at(0), format).body,
                testing::AllOf(HasSubstr("ams/gate"), HasSubstr("minutes"), Not(HasSubstr("AB-12-CD"))));
    EXPECT_THAT(post_of(listeners[1].messages.at(0), format).body, HasSubstr("AB-12-CD"));
  }
}

}  // namespace
}  // namespace edgelog::ops::watch
