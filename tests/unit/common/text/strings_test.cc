#include "common/text/strings.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "common/text/host.h"
#include "common/text/numbers.h"

namespace edgelog::text {
namespace {

TEST(Strings, TakeUntilKeepsEmptyPiecesAndSplitDropsThem) {
  std::string_view rest = "a,,b";
  for (const char* piece : {"a", "", "b", ""}) EXPECT_EQ(take_until(rest, ','), piece);
  EXPECT_EQ(split(",a,,b,", ','), (std::vector<std::string>{"a", "b"}));
}

TEST(Strings, CaseChangesOnlyAscii) {
  EXPECT_EQ(lower_case("@AZ[Ü"), "@az[Ü");
  EXPECT_EQ(upper_case("`az{ü"), "`AZ{ü");
}

TEST(Strings, HexTakesTwoDigitsForEachByte) {
  EXPECT_EQ(hex("\x01\xaf"), "01af");
  EXPECT_EQ(from_hex("01Af"), "\x01\xaf");
  for (const char* digits : {"0", "012", "0g", "-1", "0x01"}) EXPECT_FALSE(from_hex(digits)) << digits;
  EXPECT_EQ(percent_decoded("a+%41%4%zz%"), "a A%4%zz%");
}

TEST(Numbers, ToNumberWantsAllOfTheText) {
  EXPECT_EQ(to_number<std::int8_t>("-128"), -128);
  for (const char* text : {"", "128", "1 ", "+1"}) EXPECT_FALSE(to_number<std::int8_t>(text)) << text;
  EXPECT_EQ(number_in("12 ms", -1), 12);
  EXPECT_EQ(number_in("ms", -1), -1);
}

TEST(Numbers, FollowTheGrammarOfJson) {
  for (const char* text : {"0", "-0", "10", "0.50", "1e5", "-1.5E-07"}) EXPECT_TRUE(is_json_number(text)) << text;
  for (const char* text : {"", "-", "+1", "01", "-01", "1.", ".5", "1e", "1e+", "1e1.5", "1 "})
    EXPECT_FALSE(is_json_number(text)) << text;
  EXPECT_TRUE(is_json_number("007", /*leading_zeros=*/true));
}

TEST(Host, ANameThatBeginsLikeLoopbackIsNone) {
  for (const char* host : {"localhost:80", "127.1.2.3", "127.1", "::1", "[::1]:8090"})
    EXPECT_TRUE(is_loopback(host)) << host;
  for (const char* host : {"", "0.0.0.0", "::", "127.0.0.1.example.org", "127.0.0.1 x"})
    EXPECT_FALSE(is_loopback(host)) << host;
}

TEST(Host, Ipv6GetsBrackets) {
  EXPECT_EQ(host_and_port("::1", 80), "[::1]:80");
  EXPECT_EQ(host_and_port("log", 80), "log:80");
}

}  // namespace
}  // namespace edgelog::text
