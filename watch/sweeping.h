#pragma once
// The thread that hides late events of erased people.
#include "watch/board.h"

namespace edgelog::ops::watch {

// It runs until the stop.
void sweep_erased_events(const WatchConfig& config, Board& board);

}  // namespace edgelog::ops::watch
