#include <gtest/gtest.h>

#include "common/text/base64.h"
#include "common/text/iso8601.h"

namespace edgelog::text {
namespace {

TEST(Base64, PadsOnlyTheStandardAlphabet) {
  EXPECT_EQ(base64(as_bytes("")), "");
  EXPECT_EQ(base64(as_bytes("foob")), "Zm9vYg==");
  EXPECT_EQ(base64(as_bytes("\xfb\xff")), "+/8=");
  EXPECT_EQ(base64url(as_bytes("\xfb\xff")), "-_8");
}

TEST(Iso8601, ReadsEverySpellingOfAnOffset) {
  for (const char* written : {"2023-11-14T22:13:20.25Z", "2023-11-15 00:13:20,2509+02:00",
                              "2023-11-15t03:43:20.250+0530", "2023-11-14T19:13:20.25-03"})
    EXPECT_EQ(parse_iso8601(written).value().wall().value(), 1'700'000'000'250) << written;
}

TEST(Iso8601, TellsWhichPartsAreMissing) {
  EXPECT_FALSE(parse_iso8601("2024-02-29").value().has_time);
  EXPECT_FALSE(parse_iso8601("2024-02-29T10:00").value().offset_minutes);
}

TEST(Iso8601, RefusesTimesThatDoNotExist) {
  for (const char* written : {"", "2023-02-29", "2023-13-01", "2023-01-00", "2023-01-01T", "2023-01-01T24:01",
                              "2023-01-01T10:60", "2023-01-01T10:00+2", "2023-01-01T10:00+02:3", "2023-01-01T10:00Zx"})
    EXPECT_FALSE(parse_iso8601(written)) << written;
}

TEST(Iso8601, WritesTimesOnBothSidesOf1970) {
  EXPECT_EQ(format_iso8601(WallMillis{1'700'000'000'250}), "2023-11-14T22:13:20.250Z");
  EXPECT_EQ(format_iso8601(WallMillis{-1}), "1969-12-31T23:59:59.999Z");
}

}  // namespace
}  // namespace edgelog::text
