#pragma once
// What Linux says about time.
#include <cstdint>

#include "edge-agent/core/inputs.h"

namespace edgelog::agent {

// The monotonic clock is CLOCK_BOOTTIME, which counts a suspend too.
Moment moment_now();
// A positive number that stays the same as long as that clock keeps counting. 0: the kernel does not tell.
std::int64_t boot_id();

}  // namespace edgelog::agent
