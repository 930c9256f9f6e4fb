#pragma once
// Agents that come back after an outage spread their return. SiteList::spread_ms says how much.
#include <algorithm>

#include "common/base/time.h"

namespace edgelog::uplink {

constexpr Duration bounded_spread(std::int64_t ms) { return milliseconds(std::clamp<std::int64_t>(ms, 0, 60'000)); }

// Over how long agents spread their next connection. Mosquitto's one thread does the TLS handshakes: if all come at
// once, most time out after it has done the work, and come again. A site costs it about 4 ms, and this
// allows 4.5: 10,000 sites take 45 s.
constexpr Duration reconnect_spread(Duration spread) { return std::min(Duration{spread.value() * 3 / 2}, seconds(60)); }

}  // namespace edgelog::uplink
