#include "common/meter/intervals.h"

#include <algorithm>
#include <cstdlib>

#include "common/text/iso8601.h"

namespace edgelog::meter {
namespace {

// Local midnight comes up to 14 hours before that of UTC.
std::int64_t length_of_month_at(std::int64_t ms) {
  constexpr std::int64_t day_ms = 86'400'000;
  text::Date last = text::date_of((ms + day_ms * 14 / 24) / day_ms);
  for (last.day = 31; last.day > 28 && !exists(last);) --last.day;
  return last.day * day_ms;
}

// An export gives only starts. An interval lasts until the next, unless that is missing or much further away than the
// one before. Then its length is a guess, and it ends with the counter's first or last reading if that is near.
std::int64_t length_of(std::span<const Reading> intervals, std::int64_t at_ms, Span covered) {
  const auto [first, next] = std::ranges::equal_range(intervals, at_ms, {}, &Reading::time_ms);
  const std::int64_t after_ms = next == intervals.end() ? 0 : next->time_ms - at_ms;
  if (first == intervals.begin()) return after_ms;
  const std::int64_t before_ms = at_ms - std::prev(first)->time_ms;
  if (after_ms > 0 && after_ms - before_ms <= before_ms / 8) return after_ms;
  constexpr std::int64_t summer_time_ms = 3'600'000;
  const bool is_monthly = std::abs(before_ms - length_of_month_at(at_ms - before_ms)) <= summer_time_ms;
  const std::int64_t guess_ms = is_monthly ? length_of_month_at(at_ms) : before_ms;
  for (const std::int64_t end_ms : {covered.from_ms, covered.to_ms})
    if (std::abs(end_ms - at_ms - guess_ms) <= (is_monthly ? summer_time_ms : guess_ms / 10)) return end_ms - at_ms;
  return guess_ms;
}

}  // namespace

IntervalShare share_of(std::span<const Reading> intervals, std::int64_t at_ms, Span covered) {
  const std::int64_t length_ms = length_of(intervals, at_ms, covered), whole_ms = std::max<std::int64_t>(length_ms, 1);
  const std::int64_t covered_ms = std::min(at_ms + whole_ms, covered.to_ms) - std::max(at_ms, covered.from_ms);
  return {length_ms, 1 - static_cast<double>(std::max<std::int64_t>(covered_ms, 0)) / static_cast<double>(whole_ms)};
}

}  // namespace edgelog::meter
