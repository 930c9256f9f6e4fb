// One key has events in two partitions, and the later ones are read first.
#include <gmock/gmock.h>

#include "tests/unit/watch/alerts/watchtower.h"

namespace edgelog::ops::watch {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing::StartsWith;

class Overtaken : public testing::Test, protected Watchtower {
 protected:
  void say(std::int64_t in_place, std::int64_t minutes_ago, const std::string& members) {
    place = in_place;
    publish("ams/a", '{' + members + '}', now_ms - first_ms + minutes_ago * 60'000);
    pass(5000);
  }
  void limit_opening() { set({.devices = "ams/a", .field = DeviceRule::open_field, .for_ms = 600'000}); }
  std::vector<Notice> open() const { return alarm_journal->open_for({}); }
  void expect_no_repeat() {
    pass(10'000);
    const auto before = titles();
    restart();
    pass(30'000);
    EXPECT_EQ(titles(), before);
  }

  const std::string on = R"("smoke":true)", off = R"("smoke":false)";
  const std::string opened = R"("open":true)", closed = R"("open":false)";
};

TEST_F(Overtaken, AnOnsetWithinTheLastAlarmIsToldAndItsOwnAllClearEndsIt) {
  say(1, 30, on);
  say(1, 10, off);
  say(2, 20, on);
  ASSERT_THAT(open(), SizeIs(1));
  EXPECT_THAT(last().body, HasSubstr("later events of its device"));
  expect_no_repeat();
  say(2, 19, off);
  EXPECT_THAT(open(), IsEmpty());
}

TEST_F(Overtaken, AnOpenAlarmCountsAnEarlierFireButNotItsOwnEcho) {
  say(1, 10, on);
  say(2, 30, on);
  say(2, 29, off);
  say(2, 11, on);
  ASSERT_THAT(open(), SizeIs(1));
  EXPECT_EQ(open()[0].alarm.count, 2);
  say(1, 5, off);
  say(2, 6, off);
  EXPECT_THAT(titles(), ElementsAre(StartsWith("Smoke"), StartsWith("Resolved")));
}

TEST_F(Overtaken, ARepeatOfAKnownStateIsNoOnset) {
  say(1, 30, on);
  say(2, 10, off);
  say(1, 20, on);
  EXPECT_THAT(open(), IsEmpty());
  expect_no_repeat();
}

TEST_F(Overtaken, AnAllClearShowsThatARepeatWasAnOnset) {
  say(1, 30, on);
  say(2, 10, on);
  restart();
  say(1, 20, off);
  ASSERT_THAT(open(), SizeIs(1));
  EXPECT_EQ(open()[0].alarm.count, 2);
}

TEST_F(Overtaken, EachForcedDoorIsTold) {
  say(1, 30, R"("event":"forced")");
  say(1, 10, R"("event":"forced")");
  say(2, 20, R"("event":"forced")");
  EXPECT_THAT(titles(), SizeIs(3));
  expect_no_repeat();
}

TEST_F(Overtaken, ATimedRuleJudgesItsReadings) {
  limit_opening();
  sites["ams"].present = false;
  say(1, 1, closed);
  say(2, 60, opened);
  say(2, 55, closed);
  say(2, 40, opened);
  EXPECT_THAT(titles(), IsEmpty());
  restart();
  say(2, 20, closed);
  EXPECT_THAT(titles(), ElementsAre(StartsWith("Over by now: Open for more than 10 min")));
  EXPECT_THAT(last().body, HasSubstr("lasted 20 min"));
  expect_no_repeat();
}

TEST_F(Overtaken, AValueHoldsUntilTheNextInAnyPartition) {
  limit_opening();
  for (const int minutes_ago : {30, 25, 20, 15, 10, 5}) say(1, minutes_ago, closed);
  say(2, 27, opened);
  pass(10'000);
  EXPECT_THAT(titles(), IsEmpty());
  say(3, 45, opened);
  pass(10'000);
  ASSERT_THAT(open(), SizeIs(1));
  EXPECT_EQ(open()[0].since_ms, first_ms - 45 * 60'000);
}

TEST_F(Overtaken, AnEarlierReadingLengthensAWait) {
  limit_opening();
  say(1, 1, opened);
  say(2, 12, opened);
  pass(10'000);
  ASSERT_THAT(open(), SizeIs(1));
  EXPECT_TRUE(open()[0].is_still_on());
}

TEST_F(Overtaken, AnAllClearInterruptsAWait) {
  limit_opening();
  say(1, 8, opened);
  say(1, 1, opened);
  say(2, 4, closed);
  pass(5 * 60'000);
  EXPECT_THAT(titles(), IsEmpty());
  pass(5 * 60'000);
  EXPECT_THAT(titles(), SizeIs(1));
}

TEST_F(Overtaken, AnOpeningIsOneEntry) {
  set({"*", DeviceRule::entry_field, DeviceRule::Test::entry, "06:00-09:00"});
  say(1, 1, closed);
  say(2, 20, opened);
  say(2, 19, opened);
  EXPECT_THAT(titles(), ElementsAre(StartsWith("Entry")));
  expect_no_repeat();
  say(1, 0, opened);
  EXPECT_THAT(titles(), SizeIs(2));
}

}  // namespace
}  // namespace edgelog::ops::watch
