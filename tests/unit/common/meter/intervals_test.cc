#include "common/meter/intervals.h"

#include <gtest/gtest.h>

#include <cmath>

#include "common/text/iso8601.h"

namespace edgelog::meter {
namespace {

constexpr std::int64_t day_ms = 86'400'000;

// In 2025, one hour east of UTC.
std::int64_t midnight(std::int64_t month, std::int64_t day) {
  return text::days_of({2025, month, day}) * day_ms - 3'600'000;
}

// The days of January, February and March that their bills have to cover.
std::vector<double> uncovered_days(const std::vector<std::int64_t>& times, Span covered) {
  std::vector<Reading> bills;
  bills.reserve(times.size());
  for (const std::int64_t time_ms : times) bills.push_back({time_ms, 1});
  std::vector<double> days;
  days.reserve(bills.size());
  for (const Reading& bill : bills) {
    const IntervalShare share = share_of(bills, bill.time_ms, covered);
    days.push_back(std::round(share.uncovered * static_cast<double>(share.length_ms) / day_ms));
  }
  return days;
}

TEST(IntervalShare, IsTheSameWhetherRowsStateTheStartOrTheEnd) {
  const std::vector<std::vector<std::int64_t>> exports{
      {midnight(1, 1), midnight(2, 1), midnight(3, 1)},
      {midnight(2, 1) - 1'000, midnight(3, 1) - 1'000, midnight(4, 1) - 1'000},
      {midnight(2, 1) - 60'000, midnight(3, 1) - 60'000, midnight(4, 1) - 60'000},
      {midnight(1, 31), midnight(2, 28), midnight(3, 31)}};
  for (const std::vector<std::int64_t>& times : exports) {
    EXPECT_EQ(uncovered_days(times, {midnight(4, 1), midnight(6, 1)}), (std::vector<double>{31, 28, 31}));
    EXPECT_EQ(uncovered_days(times, {midnight(3, 11), midnight(6, 1)}), (std::vector<double>{31, 28, 10}));
    EXPECT_EQ(uncovered_days(times, {midnight(1, 1), midnight(3, 1)}), (std::vector<double>{0, 0, 31}));
    EXPECT_EQ(uncovered_days(times, {midnight(1, 11), midnight(2, 11)}), (std::vector<double>{10, 18, 31}));
  }
}

TEST(IntervalShare, OneRowOnTheLastDayOfAMonthIsStillAStart) {
  const std::vector<std::int64_t> days{midnight(1, 30), midnight(1, 31), midnight(2, 1)};
  EXPECT_EQ(uncovered_days(days, {midnight(2, 1), midnight(6, 1)}), (std::vector<double>{1, 1, 0}));
  const std::vector<std::int64_t> bills{midnight(3, 30), midnight(4, 30), midnight(5, 30)};
  EXPECT_EQ(uncovered_days(bills, {midnight(5, 10), midnight(9, 1)}), (std::vector<double>{31, 10, 0}));
}

}  // namespace
}  // namespace edgelog::meter
