#include "cli/import/file/counted_hours.h"

namespace edgelog::ops::importing {

std::optional<std::int64_t> CountedHours::take(std::int64_t local_ms, std::size_t hour, const MomentsOfLocal& zone) {
  constexpr std::int64_t one_hour_ms = 3'600'000, one_day_ms = 24 * one_hour_ms;
  const std::int64_t midnight_ms = local_ms - local_ms % one_day_ms, start_ms = zone(midnight_ms).before_ms;
  const std::int64_t length_ms = zone(midnight_ms + one_day_ms).before_ms - start_ms;
  if (length_ms == one_day_ms || hour > hour_max) return std::nullopt;
  const std::int64_t passed_ms = local_ms - midnight_ms + static_cast<std::int64_t>(hour) * one_hour_ms;
  const LocalMoments on_clock = zone(midnight_ms + passed_ms);
  Day& day = days_[midnight_ms];
  day.is_long = length_ms > one_day_ms;
  day.hours.set(hour);
  day.skipped.set(hour, on_clock.before_ms > on_clock.after_ms);
  return day.counts ? std::optional(start_ms + passed_ms) : std::nullopt;
}

// A clock never shows 25 different hours. On a short day it jumps over one, or leaves it empty and ends as on any day.
bool CountedHours::settle() {
  bool is_settled = true;
  for (auto& [midnight_ms, day] : days_) {
    const std::size_t usual_last = day.hours[0] ? 23 : 24;
    const bool counts =
        day.is_long ? day.hours[usual_last + 1] : !day.hours[usual_last] && ((day.skipped << 1) & day.hours).any();
    is_settled = is_settled && counts == day.counts;
    day.counts = counts;
  }
  return is_settled;
}

}  // namespace edgelog::ops::importing
