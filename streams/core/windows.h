#pragma once
// Window arithmetic. Times are milliseconds since 1970, and a window is named by its start.
#include <cstdint>
#include <limits>

namespace edgelog::streams {

using Millis = std::int64_t;

// Before and after every real time, with room to add a window.
inline constexpr Millis no_time = std::numeric_limits<Millis>::min() / 4;
inline constexpr Millis end_of_time = std::numeric_limits<Millis>::max() / 4;

// Rounds towards the past, also before 1970. `divisor` is positive.
inline std::int64_t divide_down(std::int64_t number, std::int64_t divisor) {
  return number / divisor - (number % divisor < 0 ? 1 : 0);
}

// Windows of `size` start at each multiple of `every`. The time between two starts is a pane: a record belongs to one
// pane, and a window consists of size / every panes.
struct Windows {
  Millis size = 0;  // 0: the query has no windows
  Millis every = 0;

  explicit operator bool() const { return size > 0; }
  // Also the last window that contains `time`.
  Millis pane_of(Millis time) const { return time - (time % every + every) % every; }
  Millis first_containing(Millis time) const { return pane_of(time) - size + every; }
  Millis first_from(Millis time) const { return pane_of(time + every - 1); }
};

}  // namespace edgelog::streams
