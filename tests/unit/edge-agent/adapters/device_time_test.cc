// Device times as payloads write them, and time zones across their changes.
#include "edge-agent/mapping/device_time.h"

#include <gtest/gtest.h>

namespace edgelog::agent {
namespace {

constexpr WallMillis earliest{1'420'070'400'000};  // 2015
constexpr WallMillis arrival{1'893'456'000'000};   // 2030

DeviceTime read(std::string_view text, TimeFormat format = TimeFormat::any) {
  return read_device_time(text, format, earliest, arrival);
}
std::int64_t ms(std::string_view text, TimeFormat format = TimeFormat::any) {
  const DeviceTime time = read(text, format);
  return time.at ? time.at->value() : -1;
}

TEST(DeviceTime, ADayThatNoCalendarHasIsUnreadable) {
  for (const char* text :
       {"2026-02-30T12:00:00Z", "2026-11-31T12:00:00Z", "2025-02-29T00:00:00Z", "2100-02-29T00:00:00Z",
        "2026-00-01T00:00:00Z", "2026-04-00T00:00:00Z", "2026-01-01T24:00:01Z", "2026-01-01T25:00:00Z",
        "2026-01-01T12:60:00Z", "2026-01-01T12:00:00+25:00", "2026-01-01T12:00:00+01:60"}) {
    EXPECT_EQ(read(text).trust, ClockTrust::unreadable) << text;
    EXPECT_FALSE(read(text).at) << text;
  }
  EXPECT_EQ(read("02/30/26 12:00:00", TimeFormat::us_local).trust, ClockTrust::unreadable);
}

TEST(DeviceTime, ADayThatTheCalendarHasIsRead) {
  EXPECT_EQ(ms("2024-02-29T00:00:00Z"), 1'709'164'800'000);
  EXPECT_EQ(ms("2000-02-29T12:00:00Z"), 951'825'600'000);
  EXPECT_EQ(ms("2026-01-01T24:00:00Z"), ms("2026-01-02T00:00:00Z"));
  EXPECT_EQ(ms("2026-12-31T23:59:59+01:00"), ms("2026-12-31T22:59:59Z"));
}

TEST(DeviceTime, EveryJsonNumberIsATime) {
  EXPECT_EQ(ms("1766028000"), 1'766'028'000'000);
  EXPECT_EQ(ms("1.766028e9"), 1'766'028'000'000);
  EXPECT_EQ(ms("1.766028E+9"), 1'766'028'000'000);
  EXPECT_EQ(ms("17660280000e-1"), 1'766'028'000'000);
  EXPECT_EQ(ms("1.766028000123e12"), 1'766'028'000'123);
  EXPECT_EQ(ms("1766028000.1239999999999999999999"), 1'766'028'000'123);
  EXPECT_EQ(ms("1.766028e9", TimeFormat::unix_s), 1'766'028'000'000);
  EXPECT_EQ(ms("1.766028e12", TimeFormat::unix_ms), 1'766'028'000'000);
  for (const char* text : {"1e400", "1e-", "1e", "e9", ".", "-", "", "1.2.3", "0x10", "1e99999999999999999999", "nan"})
    EXPECT_EQ(read(text).trust, ClockTrust::unreadable) << text;
  EXPECT_EQ(ms("0e999"), 0);
}

struct Amsterdam {
  std::int64_t utc(std::string_view text, std::string_view at = "2030-01-01T00:00:00Z") const {
    const DeviceTime time = read_device_time(text, TimeFormat::iso8601, earliest, WallMillis{ms(at)}, zone.get());
    EXPECT_EQ(time.trust, ClockTrust::ok) << text;
    return time.at ? time.at->value() : -1;
  }
  std::shared_ptr<const TimeZone> zone = TimeZone::load("Europe/Amsterdam");
};

TEST(DeviceTime, AZoneIsRightInSummerAndWinter) {
  const Amsterdam here;
  ASSERT_TRUE(here.zone);
  EXPECT_EQ(here.utc("2026-01-15T12:00:00"), ms("2026-01-15T11:00:00Z"));
  EXPECT_EQ(here.utc("2026-07-15T12:00:00.250"), ms("2026-07-15T10:00:00.250Z"));
  EXPECT_EQ(here.utc("2026-07-15T12:00:00Z"), ms("2026-07-15T12:00:00Z")) << "a time that names its zone keeps it";
}

TEST(DeviceTime, AnHourThatIsSkippedIsOfAClockThatWasNotChangedYet) {
  const Amsterdam here;
  EXPECT_EQ(here.utc("2026-03-29T01:59:59"), ms("2026-03-29T00:59:59Z"));
  EXPECT_EQ(here.utc("2026-03-29T02:30:00"), ms("2026-03-29T01:30:00Z"));
  EXPECT_EQ(here.utc("2026-03-29T03:00:00"), ms("2026-03-29T01:00:00Z"));
}

TEST(DeviceTime, AnHourThatComesTwiceIsTheLaterOneUnlessThatIsStillToCome) {
  const Amsterdam here;
  const std::string_view local = "2026-10-25T02:30:00";
  EXPECT_EQ(here.utc(local, "2026-10-25T00:30:01Z"), ms("2026-10-25T00:30:00Z")) << "the first time round";
  EXPECT_EQ(here.utc(local, "2026-10-25T01:30:01Z"), ms("2026-10-25T01:30:00Z")) << "the second time round";
  EXPECT_EQ(here.utc(local), ms("2026-10-25T01:30:00Z"));
}

TEST(DeviceTime, AZoneThatTheSystemDoesNotKnowIsNone) {
  EXPECT_FALSE(TimeZone::load("Europe/Atlantis"));
  EXPECT_FALSE(TimeZone::load(""));
}

}  // namespace
}  // namespace edgelog::agent
