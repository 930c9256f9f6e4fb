#pragma once
// How long a device, or a whole site, may stay quiet before it counts as silent.
#include <array>
#include <cstdint>

namespace edgelog::ops {

struct Rhythm {
  static constexpr std::int64_t limit_ms_min = 15 * 60'000, limit_ms_max = 14 * 86'400'000LL;
  static constexpr std::int32_t lesson_ms = 86'400'000, lesson_events = 10;
  static constexpr std::int32_t steady_from = 3, steadiness_max = 8;

  std::array<std::int32_t, 3> longest_s{};   // the longest gap in each of the last weeks with events, newest first
  std::int32_t week = 0;                     // of the newest, since 1970
  std::int32_t observed_ms = 0, events = 0;  // both stop at the end of the lesson
  std::int32_t outage_s = 0, outages = 0;    // the last gap beyond the limit, and how many in a row were that long
  // A gap that is as long as the one before it raises the steadiness by one, and any other lowers it.
  std::int32_t last_gap_s = 0, steadiness = 0;

  // An event at `time_ms` has ended a gap. A gap beyond the limit was an outage, and teaches nothing unless it recurs.
  void add(std::int64_t gap_ms, std::int64_t time_ms);
  bool learning() const { return observed_ms < lesson_ms || events < lesson_events; }
  // Whether it reports at least every two hours, or by a timer as a daily meter does. A lamp or a door does neither.
  bool is_regular() const;
  // Three times the longest gap, within the limits. While it is learning, at least a day.
  std::int64_t limit_ms() const;
  bool exceeded_by(std::int64_t quiet_ms) const { return quiet_ms > limit_ms(); }

  bool operator==(const Rhythm&) const = default;
};

}  // namespace edgelog::ops
