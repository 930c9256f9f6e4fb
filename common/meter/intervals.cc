#include "common/meter/intervals.h"

#include <algorithm>
#include <cstdlib>

#include "common/text/iso8601.h"

namespace edgelog::meter {
namespace {

constexpr std::int64_t day_ms = 86'400'000, summer_time_ms = 3'600'000;

// Local midnight comes up to 14 hours before that of UTC.
std::int64_t day_near(std::int64_t ms) { return (ms + day_ms * 14 / 24) / day_ms; }

std::int64_t length_of_month_at(std::int64_t ms) {
  text::Date last = text::date_of(day_near(ms));
  for (last.day = 31; last.day > 28 && !exists(last);) --last.day;
  return last.day * day_ms;
}

// The midnight that follows 23:59, or the last day of a month. In any zone, midnight is a quarter-hour of UTC.
std::optional<std::int64_t> end_stated_by(std::int64_t at_ms) {
  constexpr std::int64_t quarter_ms = 900'000, minute_ms = 60'000;
  const std::int64_t rest_ms = quarter_ms - at_ms % quarter_ms;
  if (rest_ms <= minute_ms) return at_ms + rest_ms;
  if (text::date_of(day_near(at_ms) + 1).day == 1) return at_ms + day_ms;
  return std::nullopt;
}

// An export gives one edge of each interval, usually the start. A step is the time to another row, or 0 without one.
struct Edge {
  std::int64_t at_ms = 0;
  bool is_end = false;
  std::int64_t own_step_ms = 0, other_step_ms = 0;  // across the interval, and the other way
};

// An interval lasts as long as its own step, unless that is missing or much longer than the other. Then its length is
// a guess, and it reaches to the counter's first or last reading if that is near.
std::int64_t length_at(const Edge& edge, Span covered) {
  const auto [at_ms, is_end, own_ms, other_ms] = edge;
  if (other_ms == 0 || (own_ms > 0 && own_ms - other_ms <= other_ms / 8)) return own_ms;
  const bool is_monthly = std::abs(other_ms - length_of_month_at(is_end ? at_ms : at_ms - other_ms)) <= summer_time_ms;
  const std::int64_t guess_ms = is_monthly ? length_of_month_at(is_end ? at_ms - 28 * day_ms : at_ms) : other_ms;
  for (const std::int64_t reading_ms : {covered.from_ms, covered.to_ms}) {
    const std::int64_t length_ms = is_end ? at_ms - reading_ms : reading_ms - at_ms;
    if (std::abs(length_ms - guess_ms) <= (is_monthly ? summer_time_ms : guess_ms / 10)) return length_ms;
  }
  return guess_ms;
}

Edge edge_at(std::span<const Reading> intervals, std::int64_t at_ms) {
  const auto [first, next] = std::ranges::equal_range(intervals, at_ms, {}, &Reading::time_ms);
  const std::int64_t before_ms = first == intervals.begin() ? 0 : at_ms - std::prev(first)->time_ms;
  const std::int64_t after_ms = next == intervals.end() ? 0 : next->time_ms - at_ms;
  const std::optional<std::int64_t> end_ms = end_stated_by(at_ms);
  if (end_ms && are_ends(at_ms, before_ms > 0 ? at_ms - before_ms : at_ms + after_ms))
    return {*end_ms, true, before_ms, after_ms};
  return {at_ms, false, after_ms, before_ms};
}

}  // namespace

bool are_ends(std::int64_t one_ms, std::int64_t other_ms) {
  return std::abs(one_ms - other_ms) >= day_ms - summer_time_ms && end_stated_by(one_ms) && end_stated_by(other_ms);
}

IntervalShare share_of(std::span<const Reading> intervals, std::int64_t at_ms, Span covered) {
  const Edge edge = edge_at(intervals, at_ms);
  const std::int64_t length_ms = length_at(edge, covered), whole_ms = std::max<std::int64_t>(length_ms, 1);
  const std::int64_t from_ms = edge.is_end ? edge.at_ms - whole_ms : edge.at_ms;
  const std::int64_t covered_ms = std::min(from_ms + whole_ms, covered.to_ms) - std::max(from_ms, covered.from_ms);
  return {length_ms,
          1 - static_cast<double>(std::max<std::int64_t>(covered_ms, 0)) / static_cast<double>(whole_ms),
          {from_ms, from_ms + whole_ms}};
}

StepLengths lengths_at_step(std::span<const std::int64_t> times, std::size_t i) {
  const auto shortest = [times](std::size_t from, std::size_t to) {
    std::int64_t least_ms = 0;
    for (std::size_t at = from; at < std::min(to, times.size() - 1); ++at)
      if (const std::int64_t step_ms = times[at + 1] - times[at]; least_ms == 0 || step_ms < least_ms)
        least_ms = step_ms;
    return least_ms;
  };
  const std::int64_t own_ms = times[i + 1] - times[i], before_ms = shortest(i - std::min(i, neighbour_steps), i),
                     after_ms = shortest(i + 1, i + 1 + neighbour_steps), longer_ms = std::max(before_ms, after_ms);
  if (longer_ms == 0 || 2 * own_ms <= 3 * longer_ms) return {own_ms, own_ms};
  return {before_ms > 0 ? before_ms : after_ms, after_ms > 0 ? after_ms : before_ms};
}

}  // namespace edgelog::meter
