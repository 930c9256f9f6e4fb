#include "ops/devices/rhythm.h"

#include <algorithm>
#include <cstdlib>

namespace edgelog::ops {

namespace {

// Weekends recur, and so do the gaps of a sensor that was set to report less often. Flat batteries last longer, or
// differ in length.
bool becomes_habit(Rhythm& rhythm, std::int64_t gap_ms) {
  constexpr std::int64_t long_weekend_ms = 4 * 86'400'000LL;
  constexpr std::int32_t repeats_min = 3;
  const std::int64_t last_ms = std::int64_t{1000} * rhythm.outage_s;
  const bool similar = 2 * gap_ms <= 3 * last_ms && 2 * last_ms <= 3 * gap_ms;
  rhythm.outages = similar ? std::min(repeats_min, rhythm.outages + 1) : 1;
  rhythm.outage_s = static_cast<std::int32_t>(gap_ms / 1000);
  return rhythm.outages == repeats_min && (gap_ms <= long_weekend_ms || rhythm.learning());
}

// One report may be several events.
void note_steadiness(Rhythm& rhythm, std::int32_t gap_s) {
  constexpr std::int32_t report_s = 60;
  if (gap_s < report_s) return;
  const bool is_even = std::abs(gap_s - rhythm.last_gap_s) <= gap_s / 10;
  rhythm.steadiness = std::clamp(rhythm.steadiness + (is_even ? 1 : -1), 0, Rhythm::steadiness_max);
  rhythm.last_gap_s = gap_s;
}

}  // namespace

bool Rhythm::is_regular() const {
  constexpr std::int32_t frequent_s = 2 * 3600;
  // A lamp that is used in bursts has only short gaps too, since its long ones pass for outages.
  const bool has_shown_it = !learning() || (events >= lesson_events && outages == 0);
  return steadiness >= steady_from || (has_shown_it && std::ranges::max(longest_s) <= frequent_s);
}

void Rhythm::add(std::int64_t gap_ms, std::int64_t time_ms) {
  constexpr std::int64_t week_ms = 7 * 86'400'000LL;
  const auto its_week = static_cast<std::int32_t>(std::clamp<std::int64_t>(time_ms / week_ms, 0, INT32_MAX));
  std::int64_t gap = std::clamp<std::int64_t>(gap_ms, 0, limit_ms_max);
  note_steadiness(*this, static_cast<std::int32_t>(gap / 1000));
  if (exceeded_by(gap_ms) && !becomes_habit(*this, gap)) gap = 0;
  // A clock that was far ahead must not stop the weeks for good. Partitions that are read in turn may be a week apart.
  if (its_week > week) longest_s = {0, longest_s[0], longest_s[1]};
  if (its_week > week || its_week < week - 3) week = its_week;
  longest_s[0] = std::max(longest_s[0], static_cast<std::int32_t>(gap / 1000));
  observed_ms = static_cast<std::int32_t>(std::min<std::int64_t>(lesson_ms, observed_ms + gap));
  events = std::min(lesson_events, events + 1);
}

std::int64_t Rhythm::limit_ms() const {
  return std::clamp(std::int64_t{3000} * std::ranges::max(longest_s),
                    learning() ? std::int64_t{lesson_ms} : limit_ms_min, limit_ms_max);
}

}  // namespace edgelog::ops
