#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "common/csv/moment.h"
#include "common/csv/number.h"
#include "common/csv/time_reader.h"
#include "common/csv/unit.h"

namespace edgelog::csv {
namespace {

// The cells of one column in turn; what is no number as its reason.
std::string numbers(const std::vector<std::string>& cells, Decimal decimal = Decimal::unknown) {
  static constexpr const char* reasons[] = {"", "blank", "text", "undecided", "opposed"};
  NumberColumn column(decimal);
  std::string all, json;
  for (const auto& cell : cells) {
    const Reading reading = column.read(cell, json);
    all += (all.empty() ? "" : " ") + (reading == Reading::good ? json : reasons[static_cast<std::size_t>(reading)]);
  }
  return all;
}

TEST(NumberColumn, EverySpellingGivesTheSameNumber) {
  EXPECT_EQ(numbers({"21.5", "-0.5", "1021.25", "22"}), "21.5 -0.5 1021.25 22");
  EXPECT_EQ(numbers({"21,5", "-0,5", "1.021,25", "22", "1.021"}), "21.5 -0.5 1021.25 22 1021");
  EXPECT_EQ(numbers({"21.5", "1,021.25", "1,234,567"}), "21.5 1021.25 1234567");
  EXPECT_EQ(numbers({"1\xc2\xa0"
                     "021,25",
                     "1 234 567", "1'021.5"}),
            "1021.25 1234567 opposed");
  EXPECT_EQ(numbers({"\xe2\x88\x92"
                     "3.5",
                     "3.5-", "(3.5)", "+3.5", "007.50", ".5", "5."}),
            "-3.5 -3.5 -3.5 3.5 7.50 0.5 5");
  EXPECT_EQ(numbers({"\xef\xbc\x92\xef\xbc\x91.5"}), "21.5");
  EXPECT_EQ(numbers({"2.15E+1", "-0.5e3", "2,15E+1"}), "2.15E+1 -0.5e3 opposed");
}

TEST(NumberColumn, WhatHasTwoReadingsIsLeftToTheColumnOrTheProfile) {
  EXPECT_EQ(numbers({"1,234"}), "undecided");
  EXPECT_EQ(numbers({"1.234"}), "undecided");
  EXPECT_EQ(numbers({"0.125", "1.234", "1,234"}), "0.125 1.234 1234");
  EXPECT_EQ(numbers({"0,125", "1.234", "1,234"}), "0.125 1234 1.234");
  EXPECT_EQ(numbers({"1,234", "1.234"}, Decimal::comma), "1.234 1234");
  EXPECT_EQ(numbers({"1,234", "1.234"}, Decimal::point), "1234 1.234");
  EXPECT_EQ(numbers({"21.5", "21,5"}), "21.5 opposed");
}

TEST(NumberColumn, WhatIsNoNumberStaysText) {
  EXPECT_EQ(numbers({"open", "10.0.0.1", "18.12.2026", "2026-12-18", "12:30", "1,2,3", "21.5 C", "e5"}),
            "text text text text text text text text");
}

TEST(NumberColumn, WhatStandsForNoValueIsNone) {
  EXPECT_EQ(numbers({"", "n/a", "NaN", "-inf", "-", "#N/A", "#DIV/0!", "NULL"}),
            "blank blank blank blank blank blank blank blank");
}

std::string times(const std::vector<std::string>& cells, TimeFormat format = TimeFormat::iso8601,
                  DayOrder order = DayOrder::unknown) {
  static constexpr const char* reasons[] = {"", "blank", "other", "undecided", "opposed"};
  TimeColumn column(format, order);
  std::string all;
  for (const auto& cell : cells) {
    Moment moment;
    const Reading reading = column.read(cell, moment);
    all += (all.empty() ? "" : " ") +
           (reading == Reading::good ? write_moment(moment, format) : reasons[static_cast<std::size_t>(reading)]);
  }
  return all;
}

TEST(TimeColumn, EverySpellingGivesTheSameMoment) {
  EXPECT_EQ(times({"2026-12-18T03:00:00Z", "2026-12-18 03:00:00Z", "2026-12-18T03:00:00+00:00",
                   "2026-12-18T08:30:00+0530", "2026-12-17T22:00:00-05:00", "2026-12-18 03:00 UTC"}),
            "2026-12-18T03:00:00Z 2026-12-18T03:00:00Z 2026-12-18T03:00:00Z 2026-12-18T03:00:00Z 2026-12-18T03:00:00Z "
            "2026-12-18T03:00:00Z");
  EXPECT_EQ(times({"18.12.2026 03:00", "18.12.26 03:00:00", "18.12.2026, 3:00"}),
            "2026-12-18T03:00:00 2026-12-18T03:00:00 2026-12-18T03:00:00");
  EXPECT_EQ(times({"12/18/2026 3:00 AM", "12/18/2026 3:00:05\xe2\x80\xafPM", "12/18/2026 12:00 a.m."}),
            "2026-12-18T03:00:00 2026-12-18T15:00:05 2026-12-18T00:00:00");
  EXPECT_EQ(times({"2026/12/18", "3:05 PM", "2026-12-18T03:00:00.125Z"}),
            "2026-12-18 15:05:00 2026-12-18T03:00:00.125Z");
}

TEST(TimeColumn, AMonthMayHaveItsName) {
  EXPECT_EQ(times({"1 Mar 2024", "March 1, 2024 3:05 PM", "01-Mar-24"}), "2024-03-01 2024-03-01T15:05:00 2024-03-01");
}

TEST(TimeColumn, DayAndMonthAreNeverGuessed) {
  EXPECT_EQ(times({"03/04/2026"}), "undecided");
  EXPECT_EQ(times({"04/04/2026"}), "2026-04-04");
  EXPECT_EQ(times({"18/04/2026", "03/04/2026", "04/18/2026"}), "2026-04-18 2026-04-03 opposed");
  EXPECT_EQ(times({"04/18/2026", "03/04/2026"}), "2026-04-18 2026-03-04");
  EXPECT_EQ(times({"03/04/2026"}, TimeFormat::iso8601, DayOrder::day_first), "2026-04-03");
  EXPECT_EQ(times({"05/06/07"}), "other") << "any of the three may be the year";
}

TEST(TimeColumn, WhatIsNoTimeIsRefused) {
  EXPECT_EQ(
      times({"30.02.2026", "2026-13-01", "25:00", "Total", "13:00 PM", "2026-12-18T03:00:00 CET", "1.49E+09", "2026"}),
      "other other other other other other other other");
}

TEST(TimeColumn, OtherFormats) {
  EXPECT_EQ(times({"07/24/05", "00:30:00", "07/24/05 00:30:00", "24.07.2005"}, TimeFormat::us_date_time),
            "07/24/05 00:30:00 07/24/05 00:30:00 opposed");
  EXPECT_EQ(times({"1489020690", "1489020690.5", "1489020690000", "-1"}, TimeFormat::unix_seconds),
            "1489020690 1489020690.5 other other");
  TimeColumn column(TimeFormat::unix_seconds, DayOrder::unknown);
  Moment moment;
  ASSERT_EQ(column.read("1489020690.5", moment), Reading::good);
  EXPECT_EQ(moment.wall(), WallMillis{1'489'020'690'500});
}

TEST(Times, AnInstantNeedsItsOffsetAndOneReading) {
  for (const char* cell : {"2024-03-01T09:00+01:00", "1709280000", "Fri 1 Mar 2024 09:00 CET", "20240301T080000Z"})
    EXPECT_EQ(instant_in(cell), 1'709'280'000'000) << cell;
  for (const char* cell : {"2024-03-01 09:00", "01/03/2024 09:00Z", "45352", "soon", ""})
    EXPECT_EQ(instant_in(cell), std::nullopt) << cell;
}

TEST(Units, HaveAnyCaseUnlessThatIsAnotherUnit) {
  for (const char* cell : {"1250.50 kWh", "1250.50 kwh", "1250.50KWH"})
    EXPECT_EQ(split_unit(cell), std::pair(std::string_view("1250.50"), std::string_view("kWh")));
  for (const char* cell : {"5 mW", "5 mwh", "12 a", "kWh"}) EXPECT_EQ(split_unit(cell).second, "") << cell;
}

}  // namespace
}  // namespace edgelog::csv
