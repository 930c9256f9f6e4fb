#pragma once
// The spans that a wall clock has skipped. An age that is computed from wall-clock stamps leaves them out, so a clock
// that jumps ahead makes nothing old.
#include <algorithm>
#include <vector>

#include "common/base/time.h"

namespace edgelog {

struct ClockJump {
  WallMillis from, to;
  bool operator==(const ClockJump&) const = default;
};

struct ClockJumps {
  std::vector<ClockJump> skipped;  // in order, and disjoint
  bool undone = false;             // the clock has last gone back by what it had skipped, so later stamps are wrong
};

// What the clock would show in place of `wall` if it had not jumped since it showed `since`. `jumps` may be null.
inline WallMillis without_jumps(const ClockJumps* jumps, WallMillis since, WallMillis wall) {
  if (jumps == nullptr) return wall;
  WallMillis steady = wall;
  for (const ClockJump& jump : jumps->skipped) {
    const WallMillis from = std::max(jump.from, since), to = std::min(jump.to, wall);
    if (from < to) steady = WallMillis{steady.value() - (to.value() - from.value())};
  }
  return steady;
}

}  // namespace edgelog
