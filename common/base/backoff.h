#pragma once
// Exponential backoff. A caller that shares a server with many others adds jitter from its own seed.
#include <algorithm>
#include <cstdint>

#include "common/base/time.h"

namespace edgelog {

// Returns `first`, doubled so many times, but no more than `longest`. It cannot overflow, however long a failure lasts.
constexpr Duration backoff_pause(Duration first, std::int64_t doublings, Duration longest) {
  const std::int64_t shift = std::clamp<std::int64_t>(doublings, 0, 62);
  return first.value() > longest.value() >> shift ? longest : Duration{first.value() << shift};
}

}  // namespace edgelog
