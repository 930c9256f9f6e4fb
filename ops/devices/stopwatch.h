#pragma once
// Measures for how long the readings of one field have been alarming, for a rule with `--for`.
//
// A reading counts at its own time, plus the known error of its device's clock. So readings that were stored and
// arrive together are judged as they happened, and a clock that jumps adds no time. Where the own times tell nothing,
// the arrivals count.
//
// A reading is late if a newer one has come before it, or its clock has just been set back. Nothing tells these apart,
// so a late reading may begin a wait, but does not end what a newer one says.
#include <optional>

#include "ops/model/log.h"

namespace edgelog::ops {

struct Stopwatch {
  struct Reading {
    std::int64_t own_ms, arrival_ms;
    bool alarming;
  };
  // The times are corrected.
  struct Lap {
    std::int64_t at_ms;     // of the reading
    std::int64_t began_ms;  // of the alarming readings that it continues or ends; unknown: there are none
    bool elapsed;           // They have lasted for the rule's time.
  };
  // Returns nothing if a newer reading overrules this one.
  std::optional<Lap> take(const Reading& reading, std::int64_t for_ms);

  std::int64_t behind_ms = 0;  // the error of the device's clock; negative: it is ahead
  std::int64_t newest_ms = unknown;
  std::int64_t overrules_until_ms = unknown;  // an arrival time; unknown unless the newest reading is alarming
  std::int64_t began_ms = unknown, began_arrival_ms = unknown;
  std::int64_t elapsed_ms = unknown;  // the newest reading at which the rule's time had elapsed

  // These are not stored.
  std::int64_t held_ms = 0;                             // from the beginning to the last reading
  std::int64_t delay_ms = 0, delay_since_ms = unknown;  // since which arrival all readings have had this delay

 private:
  std::int64_t corrected_time(const Reading& reading);
  std::int64_t time_held(const Reading& reading, std::int64_t at_ms, bool late) const;
};

}  // namespace edgelog::ops
