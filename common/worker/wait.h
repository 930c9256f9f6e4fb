#pragma once
#include <atomic>

#include "common/base/time.h"

namespace edgelog::worker {

// Waits for `wait`, or until `stop` is set.
void wait_for(Duration wait, const std::atomic<bool>& stop);

}  // namespace edgelog::worker
