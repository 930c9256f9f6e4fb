#include <gtest/gtest.h>

#include "common/meter/placement.h"

namespace edgelog::meter::replacing {
namespace {

constexpr std::int64_t minute_ms = 60'000, hour_ms = 60 * minute_ms, day_ms = 24 * hour_ms;
constexpr std::int64_t swapped_ms = 15 * day_ms + 20 * minute_ms;
constexpr double old_last = 66'698'667, month_kwh = 1'440;

// Thirty days of 2 kWh an hour.
std::vector<Reading> swapped_to(double new_first) {
  std::vector<Reading> readings;
  for (std::int64_t ms = 0; ms <= 30 * day_ms; ms += hour_ms)
    readings.push_back({ms, (ms < swapped_ms ? old_last : new_first) + static_cast<double>(ms - swapped_ms) / 1'800});
  return readings;
}

double kwh_of(std::span<const Reading> readings, const Replacements& stored) {
  double wh = 0;
  for (const Step& step : steps_of(readings, 0, "energy_wh", stored)) wh += step.used.value_or(0);
  return wh / 1'000;
}

std::string refusal(const Replacement& told, std::span<const Reading> readings, const Replacements& others = {}) {
  const auto placed = place_replacement(told, readings, "energy_wh", others);
  return placed ? "" : placed.error().what;
}

TEST(Replacement, AWrongHourOrDayCountsAtTheJump) {
  for (const double new_first : {12'500.0, 90'000'000.0})
    for (const std::int64_t error_ms : {std::int64_t{0}, -20 * minute_ms, hour_ms, -day_ms, 9 * day_ms}) {
      const Replacement told{swapped_ms + error_ms, old_last, new_first};
      EXPECT_NEAR(kwh_of(swapped_to(new_first), {told}), month_kwh, 1e-3) << new_first << ' ' << error_ms;
      const auto placed = place_replacement(told, swapped_to(new_first), "energy_wh", {});
      ASSERT_TRUE(placed);
      EXPECT_EQ(placed->at_ms, error_ms == 0 ? swapped_ms : 15 * day_ms + hour_ms);
    }
}

TEST(Replacement, WithoutReadingsItLeavesOutOnlyTheJump) {
  for (const std::int64_t error_ms : {-day_ms, std::int64_t{0}, 3 * hour_ms})
    EXPECT_NEAR(kwh_of(swapped_to(90'000'000), {{swapped_ms + error_ms}}), month_kwh - 2, 1e-3) << error_ms;
}

TEST(Replacement, ARepeatIsRefusedAndAStoredOneCountsOnce) {
  const auto readings = swapped_to(12'500);
  const Replacement first{swapped_ms, old_last, 12'500};
  for (const std::int64_t later_ms : {5 * minute_ms, day_ms}) {
    const Replacement second{swapped_ms + later_ms, old_last, 12'500};
    EXPECT_TRUE(refusal(second, readings, {first}).contains("already recorded"));
    EXPECT_NEAR(kwh_of(readings, {first, second}), month_kwh, 1e-3);
  }
}

TEST(Replacement, ASlippedDecimalPointIsRefusedAndAStoredOneIsLeftOut) {
  const auto readings = swapped_to(120'000);
  for (const Replacement& told : Replacements{{swapped_ms, old_last * 10, 120'000},
                                              {swapped_ms, old_last / 10, 120'000},
                                              {swapped_ms, old_last, 1'200'000},
                                              {swapped_ms, old_last, 12'000}}) {
    EXPECT_TRUE(refusal(told, readings).starts_with(told.old_last == old_last ? "new_first: " : "old_last: "));
    EXPECT_NEAR(kwh_of(readings, {told}), month_kwh, 2);
  }
}

TEST(Replacement, AReadingMayLackTheDisplaysDecimals) {
  EXPECT_EQ(refusal({swapped_ms, 66'697'500, 12'000}, swapped_to(12'500)), "");
}

TEST(Replacement, OneThatFitsNoJumpIsRefusedAndChangesNothing) {
  const auto steady = swapped_to(old_last);
  for (const Replacement& told : Replacements{{swapped_ms, old_last, 0}, {swapped_ms}, {-400 * day_ms}}) {
    EXPECT_TRUE(refusal(told, steady).contains("jump"));
    EXPECT_NEAR(kwh_of(steady, {told}), month_kwh, 1e-3);
  }
  EXPECT_TRUE(refusal({swapped_ms}, {}).contains("no readings"));
}

TEST(Replacement, StrayReadingsBeforeItDoNotTakeItsPlace) {
  auto readings = swapped_to(0);
  readings[340].value = 0;
  readings[350].value = 2'000'000;
  EXPECT_NEAR(kwh_of(readings, {{swapped_ms, old_last, 0}}), month_kwh, 1e-3);
}

TEST(Replacement, TwoBetweenTheSameReadingsBothCount) {
  const std::vector<Reading> monthly{{0, 9e6}, {30 * day_ms, 10e6}, {60 * day_ms, 300e3}};
  EXPECT_NEAR(kwh_of(monthly, {{35 * day_ms, 10.2e6, 5e6}, {50 * day_ms, 5.5e6, 0}}), 2'000, 1e-3);
}

}  // namespace
}  // namespace edgelog::meter::replacing
