// What mail and chat hear of dangers, of alarms that keep returning, of advice, and of a refill.
#include <gmock/gmock.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

class ClassesTest : public testing::Test, protected Watchtower {
 protected:
  using Titles = std::vector<std::string>;
  static constexpr std::int64_t minute_ms = 60'000, hour_ms = 60 * minute_ms;
  static constexpr const char *forced = R"({"event":"forced"})", *smoke = R"({"smoke":true})";

  ClassesTest() {
    listeners = {{{.id = "mail", .reminders = true, .people = true}},
                 {{"hook"}},
                 {{.id = "pager", .lowest_class = AlertClass::danger, .people = true}}};
    restart();
  }
  void say(const std::string& key, const std::string& value) {
    publish(key, value);
    turn();
  }
  void force_hourly(int hours) {
    for (int i = 0; i < hours; ++i) {
      say("ams/side", forced);
      turn(hour_ms);
      send_digests();
    }
  }
  void take_the_alarm() {
    alarms->acknowledge(alarm_journal->open_for({"any"}).at(0).cause, {"me", "", true, true}, {now_ms, now_ms});
    turn();
  }
};

TEST_F(ClassesTest, DangerTravelsAloneAndLeadsItsTitle) {
  publish("ams/side", forced);
  publish("ams/cellar", R"({"water_leak":true})");
  say("rtm/kitchen", smoke);
  const std::string danger = "Smoke at rtm/kitchen, and 1 more alarm: Water leak at ams";
  EXPECT_EQ(titles(), (Titles{danger, "Door forced at ams/side"}));
  EXPECT_EQ(titles(2), Titles{danger});
  const Message& fire = listeners[0].messages[0];
  EXPECT_THAT(post_of(fire, Format::ntfy).headers, testing::Contains("Priority: 5"));
  EXPECT_THAT(post_of(last(), Format::ntfy).headers, testing::Contains("Priority: 4"));
  EXPECT_THAT(mail_text(fire, "a@example.org", {"b@example.org"}), testing::HasSubstr("\r\nImportance: high\r\n"));
  EXPECT_EQ(subject_of(fire), "[test] " + danger);
  EXPECT_EQ(subject_of(last()), "[test] Door forced at ams/side");
}

TEST_F(ClassesTest, ThePartThatWasNotSentSurvivesARestartAndAnOlderWatcher) {
  listeners[0].reachable = false;
  publish("ams/side", forced);
  say("ams/kitchen", smoke);
  alarm_journal->mark_sent(listeners[0].audience, alarm_journal->last_id(), Part::others);
  restart();
  EXPECT_EQ(alarm_journal->news_for(listeners[0].audience).opened.size(), 2U);
  listeners[0].reachable = true;
  turn();
  EXPECT_THAT(titles(), testing::ElementsAre(testing::StartsWith("Smoke")));
}

TEST_F(ClassesTest, ARepeatIsCountedAtGrowingIntervalsAndAfterADayOnlyInTheDigest) {
  force_hourly(12);
  restart();
  force_hourly(48);
  ASSERT_EQ(titles().size(), 7U);
  EXPECT_EQ(titles()[4], "Again: Door forced at ams/side");
  EXPECT_EQ(titles()[5], "1 noisy device");
  EXPECT_THAT(last().body, testing::HasSubstr("edgelog device set ams/side --field forced --alarm none\n"));
  EXPECT_EQ(std::ranges::count(titles(1), std::string("Door forced at ams/side")), 60);
  EXPECT_EQ(titles(2), Titles{});
}

TEST_F(ClassesTest, TheNextOnsetIsSentAtOnceAfterAQuietDayOrATaker) {
  force_hourly(30);
  turn(23 * hour_ms);
  listeners[0].messages.clear();
  force_hourly(1);
  EXPECT_EQ(titles().at(0), "Door forced at ams/side");
  force_hourly(30);
  listeners[0].messages.clear();
  take_the_alarm();
  say("ams/side", forced);
  EXPECT_EQ(titles(), (Titles{"Acknowledged: Door forced at ams/side", "Door forced at ams/side"}));
}

TEST_F(ClassesTest, AnotherKindOrDeviceIsNoRepeat) {
  force_hourly(30);
  listeners[0].messages.clear();
  say("ams/side", R"({"event":"held_open"})");
  say("ams/front", forced);
  EXPECT_EQ(titles(), (Titles{"Door held open at ams/side", "Door forced at ams/front"}));
}

TEST_F(ClassesTest, ABreakInWithTwoEventsIsNotCalledOver) {
  listeners[0].reachable = false;
  say("ams/side", forced);
  say("ams/side", forced);
  listeners[0].reachable = true;
  turn();
  EXPECT_EQ(titles(), Titles{"Door forced at ams/side"});
}

TEST_F(ClassesTest, ACoverThatStaysOffTheSecondTimeIsTold) {
  for (const char* value : {"true", "false", "true"}) say("ams/hall", fmt::format(R"({{"tamper":{}}})", value));
  pass(11 * minute_ms);
  EXPECT_EQ(titles().size(), 2U);
  EXPECT_THAT(listeners[0].messages.at(0).body, testing::HasSubstr("only a count"));
  EXPECT_THAT(last().body, testing::HasSubstr("and is open now"));
}

TEST_F(ClassesTest, QuietingADoorEndsItsAlarmAndLeavesDuress) {
  say("ams/side/alarm", forced);
  set({.devices = "ams/side", .field = "forced", .alarm = "none"});
  set({.devices = "ams/back", .field = "forced", .alarm = "none"});
  say("ams/side/alarm", forced);
  say("ams/back", forced);
  EXPECT_TRUE(alarm_journal->open_for({"any"}).empty());
  say("ams/side", R"({"event":"held_open"})");
  EXPECT_EQ(last().title, "Door held open at ams/side");
  say("ams/back", R"({"event":"duress"})");
  EXPECT_EQ(last().title, "Duress at ams/back");
}

TEST_F(ClassesTest, ARuleAgainstAWarningAboutEventsHidesNoBreakIn) {
  set({.devices = "ams/*", .field = "event", .alarm = "none"});
  say("ams/side", forced);
  EXPECT_EQ(titles(), Titles{"Door forced at ams/side"});
}

TEST_F(ClassesTest, ABreakInIsNoRepeatOfARefilledOne) {
  more_headers["edgelog.refill"] = "1";
  publish("ams/side", forced, 9 * hour_ms);
  pass(minute_ms);
  more_headers.clear();
  say("ams/side", forced);
  EXPECT_EQ(titles(), Titles(2, "Door forced at ams/side"));
}

TEST_F(ClassesTest, AdviceReachesPeopleOnlyInADigestThatAsksForSomething) {
  findings = {{"query_warning", "hourly", "it divides integers"}};
  pass(6 * minute_ms);
  send_digests();
  EXPECT_EQ(titles(), Titles{});
  EXPECT_EQ(titles(1), Titles{"1 query running with a warning: hourly"});
  for (int day = 0; day < 2; ++day) {
    send_digests({.silent = 1});
    turn(25 * hour_ms);
  }
  EXPECT_EQ(titles(), (Titles{"1 device silent, 1 note for the record", "1 device silent"}));
}

TEST_F(ClassesTest, AnUnheardDeviceIsInOneDigestForEachSilence) {
  Digest found;
  const auto next_day = [&] {
    send_digests(found);
    turn(25 * hour_ms);
    restart();
  };
  found.unheard = {{"ams", "ams/window: last event 14 d ago", 1000}};
  next_day();
  next_day();
  EXPECT_EQ(titles(), Titles{"1 device quiet for two weeks"});
  found.unheard.push_back({"rtm", "rtm/window: last event 14 d ago", 500});
  next_day();
  EXPECT_THAT(last().body, testing::AllOf(testing::HasSubstr("rtm/window"), testing::Not(testing::HasSubstr("ams/"))));
  found.unheard[0].last_ms = 2000;  // It has spoken, and fallen silent again.
  next_day();
  next_day();
  EXPECT_EQ(titles(), Titles(3, "1 device quiet for two weeks"));
}

TEST_F(ClassesTest, UnheardDevicesThatOneDigestCannotNameAreInTheNext) {
  Digest found;
  for (int i = 150; i > 0; --i) found.unheard.push_back({"ams", fmt::format("ams/window-{}:", i), i});
  for (int day = 0; day < 3; ++day) {
    send_digests(found);
    turn(25 * hour_ms);
  }
  ASSERT_EQ(titles(), (Titles{"100 devices quiet for two weeks", "50 devices quiet for two weeks"}));
  const std::string both = listeners[0].messages[0].body + last().body;
  for (const Digest::Unheard& device : found.unheard) EXPECT_THAT(both, testing::HasSubstr(device.line));
}

TEST_F(ClassesTest, AFaultHasItsEndAtOnceWhileItsMessageWaitsForARelapse) {
  const auto stored_end = [this] {
    json::Reader reader;
    return decode_notice(reader, records.at("alert/offline/ams")).value().ended_ms;
  };
  const Finding offline{"offline", "ams", "", now_ms, "", "ams"};
  findings = {offline};
  pass(6 * minute_ms);
  findings = {};
  turn();
  EXPECT_EQ(stored_end(), now_ms);
  findings = {offline};
  turn();
  EXPECT_EQ(stored_end(), unknown);
  findings = {};
  turn();
  const std::int64_t back_ms = now_ms;
  restart();
  pass(6 * minute_ms);
  ASSERT_EQ(titles().size(), 2U);
  EXPECT_EQ(last().news.resolved.at(0).ended_ms, back_ms);
}

TEST_F(ClassesTest, ARefillSendsWhatIsOpenAndOneMessageForWhatHasEnded) {
  more_headers["edgelog.refill"] = "1";
  publish("ams/kitchen", smoke, 9 * hour_ms);
  for (int i = 0; i < 10; ++i) say("ams/room", "{}");
  publish("ams/kitchen", R"({"smoke":false})", 8 * hour_ms);
  publish("ams/cellar", R"({"water_leak":true})", 7 * hour_ms);
  pass(10'000);
  EXPECT_EQ(titles(), Titles{"Water leak at ams/cellar"});
  publish("rtm/hall", R"({"tamper":true})", 6 * hour_ms);
  publish("rtm/hall", R"({"tamper":false})", 5 * hour_ms);
  pass(minute_ms);
  ASSERT_EQ(titles().size(), 2U);
  EXPECT_EQ(last().news.missed.size(), 2U);
  EXPECT_THAT(last().body, testing::HasSubstr("possible repeat"));
  EXPECT_EQ(last().alert_class(), AlertClass::today);
}

TEST_F(ClassesTest, ALiveFireDoesNotWaitWithItsRefilledPast) {
  more_headers["edgelog.refill"] = "1";
  publish("ams/kitchen", smoke, 9 * hour_ms);
  publish("ams/kitchen", R"({"smoke":false})", 8 * hour_ms);
  more_headers.clear();
  say("ams/kitchen", smoke);
  ASSERT_EQ(titles(), Titles{"Smoke at ams/kitchen"});
  EXPECT_THAT(last().body, testing::Not(testing::HasSubstr("possible repeat")));
  pass(minute_ms);
  EXPECT_EQ(titles().size(), 1U);  // "Over by now" would pass for an all-clear.
}

}  // namespace
}  // namespace edgelog::ops::watch
