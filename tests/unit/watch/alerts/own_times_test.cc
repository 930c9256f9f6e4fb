// A limit with `--for`, and devices that store their readings or have wrong clocks.
#include <gmock/gmock.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class OwnTimes : public testing::Test, protected Watchtower {
 protected:
  static constexpr std::int64_t minute = 60'000;
  static constexpr int warm = -5, cold = -20;

  OwnTimes() { set({"ams/freezer", "c", DeviceRule::Test::above, "-15", {}, 10 * minute}); }
  // Each has its degrees and its age in minutes by the device's clock. They arrive together.
  void send(std::initializer_list<std::pair<int, std::int64_t>> readings) {
    for (const auto& [degrees, age] : readings) {
      device_ms = now_ms - age * minute;
      publish("ams/freezer", fmt::format(R"({{"c":{}}})", degrees));
    }
    turn();
  }
  // One reading a minute, from a clock that is behind by so many minutes.
  void live(int degrees, int minutes, std::int64_t behind = 0) {
    for (int i = 0; i < minutes; ++i) {
      send({{degrees, behind}});
      turn(minute - 1000);
    }
  }
  void away(std::int64_t minutes) {
    sites["ams"].present = false;
    turn(minutes * minute);
    sites["ams"].present = true;
  }

  const std::string raised = "c above -15 at ams/freezer", over = "Over by now: " + raised;
};

TEST_F(OwnTimes, AStoredExcursionIsToldWithItsOwnTimesAndAShortOneIsNot) {
  send({{warm, 100}, {warm, 95}, {cold, 91}});
  EXPECT_THAT(titles(), IsEmpty());
  send({{warm, 60}, {cold, 40}, {cold, 0}});
  EXPECT_THAT(titles(), ElementsAre(HasSubstr(over)));
  EXPECT_THAT(last().body, HasSubstr("(1 h ago) and lasted 20 min"));
}

TEST_F(OwnTimes, AnAlarmThatWasStampedAnewBeginsWhenItWasTaken) {
  more_headers["edgelog.taken"] = std::to_string(now_ms - minute * 60 * 24 * 50);
  publish("ams/hall", R"({"smoke":true})");
  pass(2 * minute);
  ASSERT_FALSE(titles().empty());
  EXPECT_THAT(listeners[0].messages.front().body, HasSubstr("50 days ago"));
}

TEST_F(OwnTimes, WhatABacklogHasHeldCountsTowardsTheWait) {
  send({{warm, 8}, {warm, 0}});
  pass(minute);
  EXPECT_THAT(titles(), IsEmpty());
  pass(2 * minute);
  EXPECT_THAT(titles(), ElementsAre(raised));
}

TEST_F(OwnTimes, AWaitGoesOnInABacklogThroughARestart) {
  send({{warm, 60}});
  restart();
  send({{warm, 45}});
  pass(5000);
  EXPECT_THAT(titles(), ElementsAre(raised));
}

TEST_F(OwnTimes, AWaitThatWasStoredWithoutItsStopwatchStillElapses) {
  device_records["/detectors/ams/freezer"] = fmt::format(
      R"({{"v":1,"detectors":[{{"field":"c","title":"c above -15","state":"waiting","rule":{},"since_ms":{}}}]}})",
      alarms->sensing().table().rules.all().begin()->second.id, now_ms - 11 * minute);
  restart();
  send({{warm, 0}});
  pass(5000);
  EXPECT_THAT(titles(), ElementsAre(raised));
}

TEST_F(OwnTimes, AnOutageOfTheAgentAddsNoTime) {
  send({{warm, 0}});
  away(120);
  send({{warm, 118}, {cold, 115}, {cold, 0}});
  pass(minute);
  EXPECT_THAT(titles(), IsEmpty());
}

TEST_F(OwnTimes, ABacklogAfterTheNewestReadingIsJudgedOnce) {
  send({{cold, 0}});
  for (int copy = 0; copy < 2; ++copy) send({{warm, 60}, {warm, 45}, {cold, 40}});
  pass(20 * minute);
  EXPECT_THAT(titles(), ElementsAre(HasSubstr(over)));
}

TEST_F(OwnTimes, ABacklogMayComeNewestFirst) {
  send({{cold, 0}, {warm, 20}, {warm, 35}, {cold, 40}});
  EXPECT_THAT(titles(), ElementsAre(HasSubstr(over)));
}

TEST_F(OwnTimes, LateReadingsCountNoTimeUpToOtherReadings) {
  live(cold, 3);
  send({{warm, 50}, {cold, 20}, {warm, 30}});
  live(warm, 5);
  live(cold, 20);
  EXPECT_THAT(titles(), IsEmpty());
}

TEST_F(OwnTimes, AnOldAllClearEndsNeitherAWaitNorAnAlarm) {
  send({{warm, 0}, {cold, 30}});
  pass(11 * minute);
  send({{cold, 50}});  // With the same delay again, it would show a clock that was set back.
  EXPECT_THAT(titles(), ElementsAre(raised));
}

TEST_F(OwnTimes, ALateAllClearWithinTheWaitBeginsItAgain) {
  live(warm, 8);
  send({{cold, 4}});
  live(warm, 6);
  EXPECT_THAT(titles(), IsEmpty());
  live(warm, 5);
  EXPECT_THAT(titles(), ElementsAre(raised));
}

TEST_F(OwnTimes, AClockThatStandsHidesNothing) {
  device_ms = now_ms - 100 * minute;
  for (int second = 0; second < 620; ++second) {
    if (second == 300) *device_ms += 1000;
    if (second == 590) {
      EXPECT_THAT(titles(), IsEmpty());
    }
    publish("ams/freezer", R"({"c":-5})");
    turn();
  }
  EXPECT_THAT(titles(), ElementsAre(raised));
}

// By how many minutes the clock is behind.
class WrongClock : public OwnTimes, public testing::WithParamInterface<std::int64_t> {};
INSTANTIATE_TEST_SUITE_P(Minutes, WrongClock, testing::Values(-4, 2, 60, 525'600));

TEST_P(WrongClock, ASingleReadingWaitsForTheWholeTime) {
  send({{warm, GetParam()}});
  pass(9 * minute);
  EXPECT_THAT(titles(), IsEmpty());
  pass(2 * minute);
  EXPECT_THAT(titles(), ElementsAre(raised));
  EXPECT_THAT(last().body, HasSubstr("(10 min ago)"));
}

TEST_P(WrongClock, ABacklogIsStillJudgedRightAfterARestart) {
  const std::int64_t behind = GetParam();
  live(cold, 2, behind);
  live(warm, 1, behind);
  restart();
  away(120);
  send({{cold, behind + 113}, {warm, behind + 60}, {cold, behind + 45}});
  EXPECT_THAT(titles(), ElementsAre(HasSubstr(over)));
  EXPECT_THAT(last().body, HasSubstr("(1 h ago) and lasted 15 min"));
}

TEST_P(WrongClock, AJumpInEitherDirectionNeitherAddsNorLosesTime) {
  for (const auto& [before, after] : {std::pair<std::int64_t, std::int64_t>(GetParam(), 0), {0, GetParam()}}) {
    listeners[0].messages.clear();
    live(warm, 4, before);
    live(warm, 5, after);
    EXPECT_THAT(titles(), IsEmpty()) << before;
    live(warm, 3, after);
    live(cold, 20, after);
    EXPECT_THAT(titles(), ElementsAre(raised, "Resolved: " + raised)) << before;
  }
}

TEST_P(WrongClock, AClockThatIsSetBackJustBeforeAnExcursionHidesNothing) {
  live(cold, 3);
  send({{warm, GetParam()}});
  pass(11 * minute);
  EXPECT_THAT(titles(), ElementsAre(raised));
}

}  // namespace
}  // namespace edgelog::ops::watch
