#pragma once
// Agents that come back after an outage spread their return. SiteList::spread_ms says how much.
#include <algorithm>

#include "common/base/time.h"

namespace edgelog::uplink {

constexpr Duration bounded_spread(std::int64_t ms) { return milliseconds(std::clamp<std::int64_t>(ms, 0, 60'000)); }

// Over how long agents spread their connections to a server that serves others meanwhile. Mosquitto's one thread does
// the TLS handshakes, which cost it 1 to 4 ms each. This allows 4.5: 10,000 sites take 45 s. They return to a server
// that has failed in a third of that (common/mqtt/io/mqtt_retry.cc).
constexpr Duration reconnect_spread(Duration spread) { return std::min(Duration{spread.value() * 3 / 2}, seconds(60)); }

}  // namespace edgelog::uplink
