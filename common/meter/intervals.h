#pragma once
// How much of an interval's use counts beside the meter's counter, for questions and the console alike. Pure.
#include "common/meter/counter.h"

namespace edgelog::meter {

// Less time than this, missing or misplaced, puts no figure in doubt.
inline constexpr std::int64_t long_pause_ms = 2 * 86'400'000;

// [from_ms, to_ms)
struct Span {
  std::int64_t from_ms = 0, to_ms = 0;
};

struct IntervalShare {
  std::int64_t length_ms = 0;  // of the whole interval; 0 if the meter has no other
  double uncovered = 1;        // the share of that time, and so of its use, that counts

  // Nothing says how the use was spread over the interval.
  bool in_doubt() const { return uncovered > 0 && uncovered < 1 && length_ms > long_pause_ms; }
};

// Whether these times of two neighbouring rows state the ends of their intervals, and not the starts. That holds for
// days and longer intervals, if both times are 23:59 or on the last day of a month.
bool are_ends(std::int64_t one_ms, std::int64_t other_ms);

// For the row at `at_ms`. `intervals` ascend, and include its neighbours if it has any. `covered` runs from the
// counter's first reading to its last. What it covers beyond the neighbours makes no difference.
IntervalShare share_of(std::span<const Reading> intervals, std::int64_t at_ms, Span covered);

}  // namespace edgelog::meter
