#include "connect/core/fit.h"

#include <gtest/gtest.h>

namespace edgelog::connect {
namespace {

std::optional<std::string_view> number(Type type, std::string_view text) {
  return fit({"x", type}, {Json::number, text, text});
}
std::optional<std::string_view> text(Type type, std::string_view text) {
  return fit({"x", type}, {Json::string, text, text});
}

TEST(Fit, ADoubleTakesOnlyNumbersWhoseDigitsItKeeps) {
  for (const char* good : {"0", "-0.0", "21.50", "0.1", "1e300", "0.30000000000000004", "0.10000000000000001",
                           "9007199254740992", "123456789012345000000", "1.7976931348623157e308"})
    EXPECT_EQ(number(Type::float64, good), good);
  for (const char* bad : {"9007199254740993", "1e400", "12345678901234567890", "9007199254740993.0", "1e-400"})
    EXPECT_EQ(number(Type::float64, bad), std::nullopt) << bad;
}

TEST(Fit, ADoubleTakesALongFractionAndSaysWhenItRounds) {
  const auto rounded = [](const char* text) { return is_rounded({"x", Type::float64}, {Json::number, text, text}); };
  for (const char* exact : {"805.490000000000009094947017729282379150390625", "-805.49000000000000909495"}) {
    EXPECT_EQ(number(Type::float64, exact), exact);
    EXPECT_FALSE(rounded(exact)) << exact;
  }
  for (const char* longer : {"21.123456789012345678", "805.490000000000009094947017729282379150390626"}) {
    EXPECT_EQ(number(Type::float64, longer), longer);
    EXPECT_TRUE(rounded(longer)) << longer;
  }
}

TEST(Fit, AnIntegerColumnRefusesFractionsAndWhatIsTooLarge) {
  EXPECT_EQ(number(Type::int16, "32767"), "32767");
  EXPECT_EQ(number(Type::int32, "21.0"), "21");
  EXPECT_EQ(number(Type::int16, "32768"), std::nullopt);
  EXPECT_EQ(number(Type::int64, "21.5"), std::nullopt);
  EXPECT_EQ(number(Type::int64, "1e3"), std::nullopt);
}

TEST(Fit, AStringThatIsANumberGoesToANumericColumn) {
  EXPECT_EQ(text(Type::float64, "21.5"), "21.5");
  for (const char* bad : {"unavailable", "", "21,5", "0x10", "NaN", "1 ", "+1", ".", "0001001", "-01.5"})
    EXPECT_EQ(text(Type::float64, bad), std::nullopt) << bad;
}

TEST(Fit, ATimeKeepsItsZoneOrDoesNotFit) {
  EXPECT_EQ(text(Type::timestamptz, "2024-02-29T20:13:08.123456+02:00"), "2024-02-29T20:13:08.123456+02:00");
  EXPECT_EQ(text(Type::timestamptz, "2024-02-29 20:13"), "2024-02-29 20:13");
  EXPECT_EQ(text(Type::timestamp, "2024-02-29T20:13:08"), "2024-02-29T20:13:08");
  EXPECT_EQ(text(Type::timestamp, "2024-02-29T20:13:08Z"), std::nullopt);
  EXPECT_EQ(text(Type::date, "2024-02-29"), "2024-02-29");
  EXPECT_EQ(text(Type::date, "2024-02-29T00:00:00"), std::nullopt);
  for (const char* bad : {"2023-02-29", "2024-13-01", "2024-02-29T24:00", "2024-02-29T12:00:00.1234567", "now",
                          "2024-02-29T", "2024-02-29T12:00+99:00", "2024-02-29T12:00Zx"})
    EXPECT_EQ(text(Type::timestamptz, bad), std::nullopt) << bad;
  EXPECT_EQ(number(Type::timestamptz, "1700000000"), std::nullopt);
}

TEST(Fit, ANumericColumnRefusesWhatOverflowsAndReportsWhatItRounds) {
  Column column{"x", Type::numeric};
  column.precision = 4;
  column.scale = 1;
  const auto value = [](std::string_view digits) { return Value{Json::number, digits, digits}; };
  for (const char* exact : {"0", "0.000", "-999.9", "21.50", "2.15e1", "1e2", "0e99"})
    EXPECT_TRUE(fit(column, value(exact)) && !is_rounded(column, value(exact))) << exact;
  for (const char* rounded : {"21.45", "999.949", "1e-2", "-0.01"})
    EXPECT_TRUE(fit(column, value(rounded)) && is_rounded(column, value(rounded))) << rounded;
  for (const char* large : {"1000", "-999.95", "1E+3"}) EXPECT_FALSE(fit(column, value(large))) << large;
  EXPECT_FALSE(is_rounded({"x", Type::float32}, value("21.3")));
  EXPECT_FALSE(is_rounded({"x", Type::float32}, value("21.299999237060547")));
  EXPECT_TRUE(is_rounded({"x", Type::float32}, value("16777217")));
}

TEST(Fit, SqliteMustNotTakeATextForAnotherNumber) {
  for (const char* good : {"7", "-7", "", "7a", "inf", "2024-01-01", "0x10"})
    EXPECT_EQ(text(Type::number_or_text, good), good);
  for (const char* bad : {"007", " 7", "+7", "7e0", "1.10", ".5", "5.", "12345678901234567890"})
    EXPECT_EQ(text(Type::number_or_text, bad), std::nullopt) << bad;
}

TEST(Fit, ATextTakesEverythingUpToItsLengthInCharacters) {
  EXPECT_EQ(fit({"x", Type::text, "", 3}, {Json::string, "äöü", "\"äöü\""}), "äöü");
  EXPECT_EQ(fit({"x", Type::text, "", 3}, {Json::string, "äöüß", "\"äöüß\""}), std::nullopt);
  EXPECT_EQ(fit({"x", Type::text}, {Json::nested, "[1]", "[1]"}), "[1]");
  EXPECT_EQ(fit({"x", Type::json}, {Json::string, "a", "\"a\""}), "\"a\"");
}

}  // namespace
}  // namespace edgelog::connect
