#include "ops/devices/stopwatch.h"

#include <algorithm>
#include <cstdlib>

namespace edgelog::ops {
namespace {

// The delay of a backlog shrinks with each reading. One that stays the same for this long is the error of a clock.
constexpr std::int64_t steady_delay_ms = 60'000, delay_jitter_ms = 15'000;
// A clock that restarts at each wake-up may never pass its newest time again.
constexpr std::int64_t overruling_ms = 3'600'000;

}  // namespace

std::int64_t Stopwatch::corrected_time(const Reading& reading) {
  const std::int64_t its_delay_ms = reading.arrival_ms - reading.own_ms;
  if (delay_since_ms < 0 || std::abs(its_delay_ms - delay_ms) > delay_jitter_ms) {
    delay_ms = its_delay_ms;
    delay_since_ms = reading.arrival_ms;
  }
  if (reading.arrival_ms - delay_since_ms >= steady_delay_ms && its_delay_ms - behind_ms > delay_jitter_ms) {
    if (began_ms >= 0) began_ms = std::min(began_ms + its_delay_ms - behind_ms, began_arrival_ms);
    behind_ms = its_delay_ms;
  }
  behind_ms = std::min(behind_ms, its_delay_ms);  // No reading arrives before it was taken.
  return std::max<std::int64_t>(0, reading.own_ms + behind_ms);
}

// Late readings may come newest first, or for the second time. Others may have come between them and an all-clear.
std::int64_t Stopwatch::time_held(const Reading& reading, std::int64_t at_ms, bool late) const {
  const std::int64_t waited_ms = reading.arrival_ms - began_arrival_ms;
  if (!late) return at_ms > began_ms ? at_ms - began_ms : waited_ms;
  const bool counts = reading.alarming && std::min(at_ms, began_ms) > elapsed_ms;
  return counts ? std::max(std::abs(at_ms - began_ms), waited_ms) : waited_ms;
}

std::optional<Stopwatch::Lap> Stopwatch::take(const Reading& reading, std::int64_t for_ms) {
  const std::int64_t at_ms = corrected_time(reading);
  newest_ms = std::min(newest_ms, reading.arrival_ms);  // The agent's clock may have been set back.
  const bool late = at_ms < newest_ms;
  if (late && reading.arrival_ms < overrules_until_ms) {
    if (reading.alarming || at_ms <= began_ms) return std::nullopt;
    // The value was not alarming all the time.
    began_ms = newest_ms;
    began_arrival_ms = reading.arrival_ms;
    held_ms = 0;
    return std::nullopt;
  }
  if (began_ms < 0 && reading.alarming) {
    began_ms = at_ms;
    began_arrival_ms = reading.arrival_ms;
  } else if (began_ms >= 0 && !late && overrules_until_ms < 0) {
    began_ms = std::min(began_arrival_ms, at_ms);  // A late reading began the wait, and says nothing about the present.
  }
  newest_ms = std::max(newest_ms, at_ms);
  overrules_until_ms = reading.alarming && !late ? reading.arrival_ms + overruling_ms : unknown;
  if (began_ms < 0) return Lap{at_ms, unknown, false};

  held_ms = time_held(reading, at_ms, late);
  const Lap lap{at_ms, std::min(began_ms, at_ms), held_ms >= for_ms};
  if (lap.elapsed) elapsed_ms = std::max({elapsed_ms, at_ms, began_ms});
  if (!reading.alarming) began_ms = began_arrival_ms = unknown;
  return lap;
}

}  // namespace edgelog::ops
