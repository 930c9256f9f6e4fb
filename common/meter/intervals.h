#pragma once
// How much of an interval's use counts beside the meter's counter, for questions and the console alike. Pure.
#include <algorithm>

#include "common/meter/counter.h"

namespace edgelog::meter {

// Less time than this, missing or misplaced, puts no figure in doubt.
inline constexpr std::int64_t long_pause_ms = 2 * 86'400'000;

// A month's figure may have so much time of another month, as with daily readings. A day may have 25 hours.
inline constexpr std::int64_t misplaced_ms_max = 27 * 3'600'000;

// [from_ms, to_ms)
struct Span {
  std::int64_t from_ms = 0, to_ms = 0;

  std::int64_t length_ms() const { return std::max<std::int64_t>(0, to_ms - from_ms); }
  Span within(Span other) const { return {std::max(from_ms, other.from_ms), std::min(to_ms, other.to_ms)}; }
};

// The time at which a counter's step counts. A reading at midnight closes the day before it, and the same goes for
// every whole minute, so that the rule holds for any zone and any length of period.
constexpr std::int64_t booked_at(std::int64_t reading_ms) {
  return reading_ms % 60'000 == 0 ? reading_ms - 1 : reading_ms;
}
// The reverse.
constexpr std::int64_t read_at(std::int64_t booked_ms) {
  return (booked_ms + 1) % 60'000 == 0 ? booked_ms + 1 : booked_ms;
}

struct IntervalShare {
  std::int64_t length_ms = 0;  // of the whole interval; 0 if the meter has no other
  double uncovered = 1;        // the share of that time, and so of its use, that counts
  Span measured = {};          // the whole interval; at least a millisecond

  // Nothing says how the use was spread over the interval.
  bool in_doubt() const { return uncovered > 0 && uncovered < 1 && length_ms > long_pause_ms; }
};

// Whether these times of two neighbouring rows state the ends of their intervals, and not the starts. That holds for
// days and longer intervals, if both times are 23:59 or on the last day of a month.
bool are_ends(std::int64_t one_ms, std::int64_t other_ms);

// For the row at `at_ms`. `intervals` ascend, and include its neighbours if it has any. `covered` runs from the
// counter's first reading to its last. What it covers beyond the neighbours makes no difference.
IntervalShare share_of(std::span<const Reading> intervals, std::int64_t at_ms, Span covered);

// A step between two rows is compared with so many on each side.
inline constexpr std::size_t neighbour_steps = 3;

struct StepLengths {
  std::int64_t before_ms = 0, after_ms = 0;
};
// For the step from `times[i]` to the next time: how long the interval after its first row is, and the one before its
// second. Both are the step itself, unless rows are missing in it: then it is much longer than the steps on both sides.
// `times` ascend strictly.
StepLengths lengths_at_step(std::span<const std::int64_t> times, std::size_t i);

}  // namespace edgelog::meter
