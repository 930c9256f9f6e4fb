// Taking, reminders, mutes and the order of readings.
#include <gmock/gmock.h>

#include "ops/model/snapshot.h"
#include "tests/unit/watch/alerts/watchtower.h"
#include "watch/alerts/retries.h"

namespace edgelog::ops::watch {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class Lives : public testing::Test, protected Watchtower {
 protected:
  static constexpr std::int64_t minute = 60'000, hour = 60 * minute, year = 8760 * hour;

  Lives() {
    listeners = {{{.id = "mail", .reminders = true}}, {{"webhook"}}};
    restart();
  }
  // With `age_ms`, the device dates the event.
  void say(const std::string& members, std::optional<std::int64_t> age_ms = {}, const std::string& key = "ams/a") {
    device_ms = age_ms ? std::optional(now_ms - *age_ms) : std::nullopt;
    publish(key, '{' + members + '}');
    turn();
  }
  void smoke(bool on, std::optional<std::int64_t> age_ms = {}) { say(fmt::format(R"("smoke":{})", on), age_ms); }
  std::vector<Notice> open() const { return alarm_journal->open_for({}); }
  void take(const std::string& by = "ada", const std::string& note = "") {
    for (const Notice& alarm : open()) alarms->acknowledge(alarm.cause, {by, note, true, true}, {now_ms, now_ms});
    turn();
  }
  void mute_device(const std::string& title, std::int64_t for_ms = hour) {
    mute({"ams", "why", "ada", now_ms + for_ms, false, title, {alarm_key_hash("ams/a")}, true});
  }
  Mute drill() const { return {"ams", "drill", "ada", now_ms + hour, true, "", {}, true}; }

  const std::string raised = "Smoke at ams/a", resolved = "Resolved: " + raised;
};

TEST_F(Lives, TakingIsToldStopsTheRemindersAndEndsNoState) {
  smoke(true);
  for (int copy = 0; copy < 2; ++copy) take("ada", "on my way");
  EXPECT_THAT(titles(), ElementsAre(raised, "Taken: " + raised));
  restart();
  pass(hour);
  take("bo", "me too");
  EXPECT_THAT(last().body, HasSubstr("Taken by ada, bo: on my way; bo adds: me too"));
  EXPECT_EQ(titles().size(), 3U);
  EXPECT_EQ(open().size(), 1U);
  EXPECT_THAT(titles(1), ElementsAre(raised));
}

TEST_F(Lives, TakingEndsAForcedDoorButNotOneThatStandsOpen) {
  say(R"("event":"held_open")");
  say(R"("event":"forced")");
  take();
  EXPECT_THAT(open(), ElementsAre(testing::Field(&Notice::subject, "Door held open")));
  pass(20 * minute);
  say(R"("event":"closed")");
  EXPECT_THAT(last().body, HasSubstr("lasted 20 min"));
}

TEST_F(Lives, UrgentAlarmsShareRemindersAtGrowingIntervals) {
  for (const char* field : {"smoke", "gas", "carbon_monoxide", "heat_alarm", "water_leak", "duress", "tamper"})
    say(fmt::format(R"("{}":true)", field));
  listeners[0].messages.clear();
  pass(20 * minute);
  restart();
  pass(hour);
  std::vector<std::int64_t> minutes;
  for (const Message& message : listeners[0].messages) {
    minutes.push_back((message.sender.now_ms - first_ms) / minute);
    EXPECT_EQ(message.news.reminded.size(), 6U);
    EXPECT_EQ(message.alert_class(), AlertClass::danger);
  }
  EXPECT_THAT(minutes, ElementsAre(5, 15, 35, 75));
  EXPECT_EQ(titles(1).size(), 7U);
}

TEST_F(Lives, AnAlarmOfTheLastVersionGetsNoReminders) {
  records["alarm/17"] =
      R"({"v":1,"id":5,"opened_id":5,"cause":"17","open":true,"kind":"alarm","subject":"Smoke","count":2})";
  records["sent/mail/alarms"] = R"({"v":1,"id":5})";
  restart();
  pass(hour);
  EXPECT_EQ(open().size(), 1U);
  EXPECT_THAT(titles(), IsEmpty());
}

TEST_F(Lives, SmokeThatComesBackPassesItsMuteButNotATest) {
  smoke(true);
  mute_device("Smoke");
  smoke(false);
  restart();
  smoke(true);
  EXPECT_THAT(titles(), ElementsAre(raised, resolved, raised));
  mute(drill());
  smoke(false);
  EXPECT_THAT(last().body, HasSubstr("It is muted."));
  smoke(true);
  EXPECT_EQ(last().title, resolved);
  pass(hour);
  EXPECT_EQ(last().title, raised);
}

TEST_F(Lives, AMutedSuccessorSendsNoAllClear) {
  smoke(true);
  say(R"("event":"forced")");
  mute_device("Smoke", 100 * hour);
  mute_device("Door forced", 100 * hour);
  turn(25 * hour);
  smoke(true);
  say(R"("event":"forced")");
  EXPECT_THAT(titles(1), ElementsAre(raised, "Door forced at ams/a"));
  turn(100 * hour);
  EXPECT_THAT(last().body, HasSubstr("It was raised 2 times"));
}

TEST_F(Lives, AStuckDetectorCanBeEndedAndMuted) {
  smoke(true);
  mute_device("Smoke");
  alarms->acknowledge(open().at(0).cause, {"root"}, {now_ms, now_ms});
  smoke(true);
  EXPECT_THAT(titles(), ElementsAre(raised, "Acknowledged: " + raised));
}

TEST_F(Lives, ATakenAlarmWithoutAnAllClearBecomesAFaultAfterAnHour) {
  const auto faults_after = [&](std::int64_t time_ms) {
    turn(time_ms);
    smoke(true);
    restart();
    return findings_of({.at_ms = now_ms, .alarms = {std::make_shared<const Notice>(open().at(0))}});
  };
  smoke(true);
  take();
  EXPECT_TRUE(faults_after(59 * minute).empty());
  const std::vector<Finding> faults = faults_after(minute);
  ASSERT_EQ(faults.size(), 1U);
  EXPECT_EQ(faults[0].kind + " at " + faults[0].site, "stuck at ams");
  EXPECT_TRUE(faults_after(24 * hour).empty());  // The alarm itself is sent again.
}

TEST_F(Lives, ARisingDensityIsANewFireAtAStuckDetector) {
  const auto density = [&](int value) { say(fmt::format(R"("smoke":true,"extra":{{"smoke_density":{}}})", value)); };
  for (const int value : {0, 7, 0}) density(value);
  take();
  pass(10 * minute);
  restart();
  EXPECT_THAT(titles(1), ElementsAre(raised));
  for (const int value : {9, 12}) density(value);
  EXPECT_THAT(titles(1), ElementsAre(raised, raised));
  EXPECT_EQ(open().at(0).alarm.taken_by, "");
}

TEST_F(Lives, ADetectorThatOnlyCountsItsAlarmsRaisesOneWhenItsCountRises) {
  const auto count = [&](int value, std::int64_t age_ms = 0) {
    say(fmt::format(R"("medium":"smoke detector","extra":{{"alarm_counter":{}}})", value), age_ms);
  };
  count(3);
  count(1, year);
  count(3);
  EXPECT_THAT(titles(), IsEmpty());
  restart();
  count(4);
  count(4);
  EXPECT_THAT(titles(), ElementsAre(raised));
  EXPECT_EQ(alarms->sensing().unusable_devices(), 0);
  take();
  EXPECT_THAT(open(), IsEmpty());
}

TEST_F(Lives, AnOnsetCountsAfterAnAllClearFromAClockThatWasWrongForAMoment) {
  smoke(true, 0);
  smoke(false, hour);
  smoke(true, 0);
  EXPECT_EQ(open().at(0).alarm.count, 2);
}

TEST_F(Lives, ATestHidesNeitherThePastNorDuressNorAForcedDoor) {
  mute(drill());
  publish("ams/a", R"({"smoke":true})", hour);
  publish("ams/a", R"({"smoke":false})", minute);
  for (const char* members : {R"("gas":true)", R"("duress":true)", R"("event":"forced")"}) say(members);
  mute(drill());  // A renewal keeps the gas hidden.
  turn();
  EXPECT_THAT(titles(), ElementsAre("Over by now: " + raised + ", 1 h ago", "Duress at ams/a", "Door forced at ams/a"));
}

TEST_F(Lives, AMuteIsAnnouncedEvenJustAfterAnotherAlert) {
  findings = {{"disk", "node 1"}};
  pass(wait_ms + 5000);
  ASSERT_EQ(titles().size(), 1U);
  const Snapshot snapshot{.at_ms = now_ms, .mutes = {drill()}};
  findings = observe(snapshot).findings;
  turn();
  EXPECT_THAT(last().title, HasSubstr("has muted"));
}

TEST_F(Lives, AnAlarmWhoseRuleIsRemovedIsNotCalledResolved) {
  smoke(true);
  set({.devices = "ams/*", .field = "smoke", .alarm = "none"});
  turn();
  EXPECT_EQ(last().title, "No longer watched: " + raised);
}

TEST_F(Lives, AnImportEndsNoFlagLimitOrOpenDoor) {
  set({"ams/a", "c", DeviceRule::Test::above, "8"});
  set({"ams/a", "d", DeviceRule::Test::above, "8", {}, minute});
  say(R"("smoke":true,"c":20,"d":20,"event":"held_open")");
  pass(2 * hour);
  for (int row = 0; row < 200; ++row) {
    say(row % 50 == 20 ? R"("smoke":true,"event":"held_open")" : R"("smoke":false,"c":1,"d":1,"open":false)",
        year - row * hour);
    if (row % 70 == 0) restart();
  }
  EXPECT_EQ(open().size(), 4U);
  EXPECT_EQ(titles(1).size(), 3U);
  say(R"("smoke":false,"c":1,"d":1,"open":false)", 0);
  EXPECT_THAT(open(), IsEmpty());
}

TEST_F(Lives, ASecondReadingShowsThatAClockWasSetBack) {
  smoke(true, 0);
  smoke(false, year);
  pass(minute);
  EXPECT_THAT(titles(), ElementsAre(raised));
  smoke(false, year);
  EXPECT_THAT(titles(), ElementsAre(raised, resolved));
}

TEST_F(Lives, AClockThatRestartsAtEachWakeUpIsFollowedInTheEnd) {
  smoke(true, 0);
  for (int wake = 0; wake < 3; ++wake) {
    EXPECT_EQ(open().size(), 1U);
    turn(hour);
    smoke(false, now_ms - (first_ms - year));
  }
  EXPECT_THAT(open(), IsEmpty());
}

TEST_F(Lives, AnOnsetWithAnOldDateIsToldAndHidesNoLiveOne) {
  smoke(false, 0);
  smoke(true, year);
  pass(5000);
  EXPECT_THAT(last().body, HasSubstr("If its device's clock is wrong"));
  smoke(true, 0);
  EXPECT_THAT(titles(), ElementsAre(raised, raised));
  EXPECT_THAT(last().body, HasSubstr("(1 s ago)"));
}

TEST_F(Lives, ALateAlarmHasItsAgeAndStaysInTheHistory) {
  say(R"("event":"forced")", 18 * hour);
  EXPECT_THAT(last().body, HasSubstr("(18 h ago)"));
  smoke(true, year);
  smoke(false, year - hour);
  EXPECT_THAT(last().body, HasSubstr("lasted 1 h"));
  EXPECT_THAT(records, testing::Contains(testing::Key(testing::StartsWith("past/alarm"))));
}

TEST_F(Lives, AnAlarmOfUnknownAgeSaysSoAndPassesAMute) {
  mute(drill());
  say(R"("water_leak":true,"age_unknown":true)");
  more_headers["edgelog.uncertain"] = "clock";
  publish("ams/a", R"({"smoke":true})", year);
  turn();
  ASSERT_THAT(titles(), ElementsAre("Water leak at ams/a", raised));
  for (const Message& message : listeners[0].messages) EXPECT_THAT(message.body, HasSubstr("of unknown age"));
}

TEST_F(Lives, ADeadLetterIsAPossibleRepeatAndEndsNothing) {
  smoke(true);
  for (const int offset : {0, 1, 1}) {
    const std::string value =
        fmt::format(R"({{"reason":"unresolved","stream":"events","payload":"{{\"smoke\":{}}}"}})", offset);
    alarms->add_dead_letter({.offset = offset,
                             .time_ms = first_ms - 5 * hour,
                             .record = {.key = as_bytes("ams/a"), .value = as_bytes(value)},
                             .from_agent = true},
                            {"edgelog.dead-letters", 2}, sites, {now_ms, now_ms});
    turn();
  }
  EXPECT_THAT(titles(), ElementsAre(raised, raised));
  EXPECT_THAT(last().body, testing::AllOf(HasSubstr("possible repeat"), HasSubstr("(5 h ago)")));
  EXPECT_EQ(open().size(), 2U);
}

TEST_F(Lives, AnAlarmOnAMissingEventSaysWhetherItsSiteIsHeard) {
  more_headers["edgelog.absence"] = "1";
  for (const bool present : {true, false}) {
    sites["ams"] = {present, now_ms - 3 * minute};
    publish("ams/door", "{}", 0, "Door left open");
    turn();
    EXPECT_THAT(last().body, HasSubstr("last heard 3 min before"));
    EXPECT_EQ(last().body.find("not heard") == std::string::npos, present);
  }
}

TEST_F(Lives, APersonalQueryShowsNeitherAGivenNameNorANumberThatMayBeAPerson) {
  const std::string row = name_row("ams", {"Tag 4711", ""}, "ada");
  alarms->read_name({.record = {.key = as_bytes("/name/ams/a"), .value = as_bytes(row)}});
  more_headers["edgelog.personal"] = "2";
  publish("ams/a", R"({"who":4711})", 0, "Refused");
  turn();
  EXPECT_THAT(post_of(last(), Format::json).body, Not(HasSubstr("4711")));
}

TEST_F(Lives, ALongPauseIsToldAtOnceToThoseWhoShareItsSites) {
  RateLimit limit;
  for (const int minutes : {5, 6}) {
    limit.note_refusal({"", Refusal::Cause::too_many, minutes * minute}, 0);
    EXPECT_EQ(limit.is_long(4 * minute), minutes > 5);
  }
  listeners = {{{"paused", {{"region", {"north"}}}}},
               {{"south", {{"region", {"south"}}}}},
               {{"north", {{"region", {"north"}}}, Level::alarm}},
               {{"all"}}};
  findings = {{std::string(long_pause_kind), "ntfy.example.org", "", unknown, listeners[0].audience.pause_cause()}};
  turn();
  for (std::size_t i = 0; i < listeners.size(); ++i) EXPECT_EQ(titles(i).size(), i / 2);
  EXPECT_THAT(titles(3), ElementsAre(HasSubstr("ntfy.example.org")));
}

TEST(RetryAfter, DiscordCountsMillisecondsUntilVersionEight) {
  EXPECT_EQ(retry_after_unit_ms(Format::discord, {"proxy", "/api/webhooks/1/x"}), 1);
  EXPECT_EQ(retry_after_unit_ms(Format::slack, {"discord.com", "/api/v6/webhooks/1/x/slack"}), 1);
  EXPECT_EQ(retry_after_unit_ms(Format::discord, {"discord.com", "/api/v10/webhooks/1/x"}), 1000);
  EXPECT_EQ(retry_after_unit_ms(Format::slack, {"hooks.slack.com", "/services/x"}), 1000);
}

}  // namespace
}  // namespace edgelog::ops::watch
