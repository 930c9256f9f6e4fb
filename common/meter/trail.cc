#include "common/meter/trail.h"

#include <cmath>

namespace edgelog::meter {

// A meter reports either at a pace or after each unit that it has counted, so no step is scaled below its own size.
Pace Trail::pace_until(std::int64_t time_ms) const {
  constexpr std::size_t steps_max = 4;
  const auto pause = static_cast<double>(time_ms - (*this)[0].time_ms);
  Pace pace;
  double used = 0, took = 0, longest = 0, smallest = 0;
  for (std::size_t age = 0; age < size_ && pace.steps < steps_max; ++age) {
    const Point& point = (*this)[age];
    if (point.kind == Point::Kind::start) continue;
    const auto its_time = static_cast<double>(point.took_ms);
    ++pace.steps;
    longest = std::max(longest, its_time);
    pace.largest = std::max(pace.largest, point.rise);
    if (point.kind == Point::Kind::leap) continue;
    used += point.rise;
    took += its_time;
    if (point.rise > 0 && (smallest == 0 || point.rise < smallest)) smallest = point.rise;
  }
  pace.usual = took > 0 ? std::max(smallest, used * pause / took) : smallest;
  pace.largest = std::max(pace.largest, pace.usual);
  pace.was_silent = pace.steps > 0 && pause > 4 * longest;
  return pace;
}

std::size_t Trail::taken_back_by(double value, std::size_t index) const {
  for (std::size_t count = 1; count < size_; ++count) {
    const Point &risen = (*this)[count - 1], &before = (*this)[count];
    if (risen.kind == Point::Kind::start) break;
    if (before.value > value) continue;
    // A stray value may outlast its confirmation, but then the meter resumes just above its old level.
    const bool ends_leap = risen.kind == Point::Kind::leap && value - before.value < risen.rise / 10;
    if (index - risen.index > confirmations && !ends_leap) break;
    // A counter with a daily reset also returns to where it was a few readings ago.
    const bool had_just_begun = before.value <= value / 2 || (before.kind == Point::Kind::start && before.index > 0);
    return had_just_begun && value < (*this)[0].value / 2 ? 0 : count;
  }
  return 0;
}

std::size_t Trail::dip_ended_by(double value) const {
  const double rise = value - (*this)[0].value;
  for (std::size_t count = 1; count < size_; ++count) {
    const double above = value - (*this)[count].value;
    if ((*this)[count - 1].kind == Point::Kind::start && above >= 0 && above < rise / 10) return count;
  }
  return 0;
}

std::optional<double> Trail::rollover_before(Reading fallen) const {
  const double top = (*this)[0].value;
  if (top <= 0 || fallen.value < 0) return std::nullopt;
  const double usual = pace_until(fallen.time_ms).usual, display = std::pow(10, std::floor(std::log10(top)) + 1);
  for (const double end : {display, 0x1p16, 0x1p24, 0x1p31, 0x1p32, 0x1p24 / 1'000, 0x1p32 / 1'000}) {
    const double rest = end - top, step_max = usual > 0 ? restart_factor * usual : end / 50;
    if (rest > 0 && rest <= end / 50 && rest + fallen.value <= step_max) return rest;
  }
  return std::nullopt;
}

}  // namespace edgelog::meter
