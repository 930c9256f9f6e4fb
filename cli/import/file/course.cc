#include "cli/import/file/course.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace edgelog::ops::importing {

void CounterCourse::note_day(std::int64_t time_ms, double value) {
  if (time_ms / 86'400'000 != last_ms_ / 86'400'000 || readings_ == 0)
    day_min_ = day_max_ = readings_ == 0 ? value : last_;
  day_min_ = std::min(day_min_, value);
  day_max_ = std::max(day_max_, value);
}

void CounterCourse::add(std::int64_t time_ms, double value) {
  note_day(time_ms, value);
  if (value < 0) ++negatives_;
  sum_below_zero_ += std::max(-value, 0.0);
  sum_above_zero_ += std::max(value, 0.0);
  double earlier = std::exchange(last_, value), later = value;
  const std::int64_t step_ms = time_ms - std::exchange(last_ms_, time_ms);
  if (readings_++ == 0 || step_ms == 0) return;
  ++(step_ms > 0 ? later_rows_ : earlier_rows_);
  if (step_ms < 0) std::swap(earlier, later);
  if (later > earlier) {
    ++rises_;
    risen_ += later - earlier;
    // A file that is sorted newest first has the rises of a session behind its reset.
    if (++rises_since_fall_ == rises_before_reset && step_ms < 0 && fell_to_zero_) ++resets_;
  }
  if (later >= earlier) return;
  // A smooth load also falls in small steps, but unlike a meter it varies by a large share of itself within a day.
  if (earlier - later <= std::abs(earlier) / 1'000 || day_max_ - day_min_ <= std::abs(day_max_) / 20) {
    ++small_falls_;
    fallen_ += earlier - later;
    return;
  }
  ++falls_;
  fell_to_zero_ = later == 0;
  if (fell_to_zero_) ++falls_to_zero_;
  if (std::exchange(rises_since_fall_, 0) >= rises_before_reset && step_ms > 0 && fell_to_zero_) ++resets_;
}

// The use of each interval falls about as often as it rises.
bool CounterCourse::keeps_falling(std::int64_t span_ms) const {
  if (falls_ < 3 || 4 * falls_ <= rises_) return false;
  const std::int64_t days = span_ms / 86'400'000;
  const bool starts_again = falls_to_zero_ == falls_ || 2 * rises_ >= 3 * falls_;
  const bool resets_daily = falls_ <= days + 1 && readings_ >= 2 * days && starts_again;
  const bool resets_each_session = 2 * resets_ >= falls_ && 4 * falls_to_zero_ >= 3 * falls_;
  return !resets_daily && !resets_each_session;
}

}  // namespace edgelog::ops::importing
