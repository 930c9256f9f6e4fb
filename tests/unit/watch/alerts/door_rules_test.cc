#include <gmock/gmock.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

// It begins at 08:00 UTC, which is 23:00 in the only zone that it knows.
class DoorRulesTest : public testing::Test, protected Watchtower {
 protected:
  DoorRulesTest() {
    sites["ams"].labels = std::make_shared<fleet::Labels>(fleet::Labels{{"zone", "West"}});
    know_zones();
    set({"*", DeviceRule::entry_field, DeviceRule::Test::entry, "22:00-06:00"});
  }
  void know_zones() {
    alarms->sensing().use_zones([](const std::string& zone) -> MinuteOfDay {
      if (zone != "West") return {};
      return [](std::int64_t ms) { return static_cast<int>((ms / 60'000 - 540) % 1440); };
    });
  }
  // Returns how many alarms are open afterwards.
  std::int64_t say(const std::string& key, const std::string& value) {
    publish(key, value);
    turn();
    return std::ssize(alarm_journal->open_for({"any"}));
  }

  const std::string let_in = R"({"event":"badge","result":"granted","person_name":"Cleaner"})";
};

TEST_F(DoorRulesTest, AnUncertainEntryAlarmsOnlyIfItsBoundsTouchTheHours) {
  turn((10 * 60 + 14) * 60'000);  // 09:14
  more_headers = {{"edgelog.uncertain", "queued"}, {"edgelog.earliest", std::to_string(now_ms - 40'000)}};
  EXPECT_EQ(say("ams/front", let_in), 0);
  more_headers["edgelog.earliest"] = std::to_string(now_ms - (3 * 60 + 15) * 60'000);  // 05:59
  EXPECT_EQ(say("ams/side", let_in), 1);
  more_headers.erase("edgelog.earliest");
  EXPECT_EQ(say("ams/back", let_in), 2);
  more_headers = {{"edgelog.skew", "7200000"}};
  EXPECT_EQ(say("ams/yard", let_in), 2);
}

TEST_F(DoorRulesTest, AQuietedForcedDoorIsStillAnEntryAtNight) {
  set({.devices = "ams/*", .field = "forced", .alarm = "none"});
  EXPECT_EQ(say("ams/front", R"({"event":"forced"})"), 1);
  EXPECT_EQ(say("ams/back", R"({"event":"forced","open":true})"), 2);
  EXPECT_THAT(titles(), testing::Each(testing::StartsWith("Entry between")));
}

TEST_F(DoorRulesTest, ACardAndItsOpeningAreOneEntryWhichNamesNobody) {
  EXPECT_EQ(say("ams/front/access", let_in), 1);
  EXPECT_EQ(say("ams/front", R"({"event":"opened"})"), 1);
  EXPECT_THAT(titles(), testing::ElementsAre(testing::HasSubstr("Entry between 22:00 and 06:00 at ams/front")));
  for (const auto& record : records) EXPECT_THAT(record.second, testing::Not(testing::HasSubstr("Cleaner")));
  restart();
  know_zones();
  pass(60'000);
  EXPECT_EQ(titles().size(), 1U);
}

TEST_F(DoorRulesTest, LeavingAndARefusalAreNoEntriesButAKeyIs) {
  say("ams/front/button", R"({"event":"exit_button"})");
  say("ams/front", R"({"open":true})");
  pass(60'000);
  say("ams/front", R"({"open":true,"battery_percent":80})");
  say("ams/front", R"({"open":false})");
  say("ams/side/access", R"({"event":"badge","result":"granted","direction":"out"})");
  EXPECT_EQ(say("ams/front/access", R"({"event":"badge","result":"denied"})"), 0);
  EXPECT_EQ(say("ams/front", R"({"open":true})"), 1);
}

TEST_F(DoorRulesTest, AContactThatRepeatsOpenAfterARestartIsNoEntry) {
  say("ams/front/button", R"({"event":"exit_button"})");
  say("ams/front", R"({"open":true})");
  EXPECT_EQ(say("ams/side", let_in), 1);
  restart();
  know_zones();
  EXPECT_EQ(say("ams/front", R"({"open":true})"), 1);
  say("ams/front", R"({"open":false})");
  EXPECT_EQ(say("ams/front", R"({"open":true})"), 2);
}

TEST_F(DoorRulesTest, AnAxisButtonReleasesOneOpeningOfItsOwnController) {
  const std::string opened = R"({"event":"opened","extra":{"topic":"onvif:Door/State/DoorPhysicalState"}})";
  say("ams/a1/point/button",
      R"({"event":"exit_button","extra":{"topic":"onvif:AccessControl/AccessGranted/Anonymous"}})");
  EXPECT_EQ(say("ams/a2/door", opened), 1);
  EXPECT_EQ(say("ams/a1/door", opened), 1);
  EXPECT_EQ(say("ams/a1/door", opened), 2);
}

TEST_F(DoorRulesTest, AReleaseOutlivesARestartAndIsUsedOnce) {
  say("ams/front/button", R"({"event":"exit_button"})");
  EXPECT_EQ(say("ams/side", let_in), 1);
  for (const int alarms_then : {1, 2}) {
    restart();
    know_zones();
    EXPECT_EQ(say("ams/front", R"({"event":"opened"})"), alarms_then);
  }
}

TEST_F(DoorRulesTest, TwoAxisExitsAtOnceAreNoEntriesEvenIfTheRuleCoversOnlyTheDoors) {
  const std::string opened = R"({"open":true,"extra":{"topic":"onvif:Door/State/DoorPhysicalState"}})";
  const std::string granted = R"("extra":{"topic":"onvif:AccessControl/AccessGranted/Anonymous"}})";
  write_device_record(rule_key({"*", DeviceRule::entry_field, DeviceRule::Test::entry}), std::nullopt);
  set({"ams/a1/door*", DeviceRule::entry_field, DeviceRule::Test::entry, "22:00-06:00"});
  for (int presses = 0; presses < 2; ++presses) say("ams/a1/p1/button", R"({"event":"exit_button",)" + granted);
  say("ams/a1/p2/access", R"({"event":"badge","direction":"out",)" + granted);
  EXPECT_EQ(say("ams/a1/door1", opened), 0);
  EXPECT_EQ(say("ams/a1/door2", opened), 0);
  EXPECT_EQ(say("ams/a1/door3", opened), 1);
}

TEST_F(DoorRulesTest, OnlyAPersonalDestinationHearsWhatUnifiCallsADoor) {
  listeners.push_back({{"guard"}});
  listeners.back().audience.personal = true;
  restart();
  know_zones();
  say("ams/7f3a", R"({"event":"opened","name":"Gym","extra":{"event_object_id":"1"}})");
  EXPECT_THAT(titles(0), testing::ElementsAre(testing::HasSubstr("at ams/7f3a")));
  EXPECT_THAT(titles(1), testing::ElementsAre(testing::HasSubstr("at Gym (ams/7f3a)")));
}

TEST_F(DoorRulesTest, TheHoursAreThoseOfTheSiteAndOfTheEvent) {
  EXPECT_EQ(say("rtm/front", let_in), 0);
  device_ms = now_ms - 6 * 3'600'000LL;
  EXPECT_EQ(say("ams/front", let_in), 0);
  EXPECT_EQ(say("rtm/front", let_in), 1);
  device_ms.reset();
  set({.devices = "rtm/side",
       .field = DeviceRule::entry_field,
       .test = DeviceRule::Test::entry,
       .limit = "22:30-23:30",
       .zone = "West"});
  EXPECT_EQ(say("rtm/side", let_in), 2);
}

TEST_F(DoorRulesTest, ADoorThatOnlySaysOpenedCanBeOpenTooLong) {
  set({.devices = "rtm/front", .field = DeviceRule::open_field, .for_ms = 600'000});
  say("rtm/front", R"({"event":"opened"})");
  pass(590'000);
  EXPECT_THAT(titles(), testing::IsEmpty());
  pass(30'000);
  EXPECT_THAT(titles(), testing::ElementsAre(testing::HasSubstr("Open for more than 10 min at rtm/front")));
  EXPECT_EQ(say("rtm/front", R"({"event":"closed"})"), 0);
}

// Its exit button has a topic of its own.
class SplitDoor : public DoorRulesTest {
 protected:
  SplitDoor() {
    press(0);
    open_door();
    pass(60'000);
  }
  void press(std::int64_t age_ms) {
    place = 2;
    publish("ams/front/button", R"({"event":"exit_button"})", age_ms);
    turn();
  }
  void open_door() {
    place = 1;
    say("ams/front", R"({"event":"opened"})");
  }
  std::size_t messages() {
    pass(10'000);
    return titles().size();
  }
};

TEST_F(SplitDoor, AReleaseThatIsReadAfterItsOpeningExcusesOnlyThatOne) {
  open_door();
  press(3000);
  EXPECT_EQ(messages(), 0U);
  open_door();
  EXPECT_EQ(messages(), 1U);
}

TEST_F(SplitDoor, NeitherALaterPressNorACutLinkNorARestartHidesAnEntry) {
  open_door();
  press(0);
  sites["ams"].present = false;
  restart();
  know_zones();
  EXPECT_EQ(messages(), 1U);
  EXPECT_THAT(titles(), testing::ElementsAre("Entry between 22:00 and 06:00 at ams/front"));
  restart();
  know_zones();
  EXPECT_EQ(messages(), 1U);
}

TEST_F(SplitDoor, TwoOpeningsInARowAreTwoEntries) {
  open_door();
  open_door();
  EXPECT_EQ(messages(), 2U);
}

}  // namespace
}  // namespace edgelog::ops::watch
