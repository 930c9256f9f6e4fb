#pragma once
// Agents that come back after an outage spread their return. How much, the message with the list of topics says in a
// user property: its payload cannot grow, since released agents read it to its end.
#include <algorithm>
#include <charconv>
#include <string_view>

#include "common/base/time.h"

namespace edgelog::uplink {

inline constexpr std::string_view spread_property = "spread";  // milliseconds

constexpr Duration bounded_spread(std::int64_t ms) { return milliseconds(std::clamp<std::int64_t>(ms, 0, 60'000)); }

// From a message's user properties.
Duration spread_in(const auto& properties) {
  std::int64_t ms = 0;
  for (const auto& [name, value] : properties)
    if (name == spread_property) std::from_chars(value.data(), value.data() + value.size(), ms);
  return bounded_spread(ms);
}

// Over how long agents spread their next connection. Mosquitto's one thread does the TLS handshakes: if all come at
// once, most time out after it has done the work, and come again. A site costs it about 4 ms, and this
// allows 4.5: 10,000 sites take 45 s.
constexpr Duration reconnect_spread(Duration spread) { return std::min(Duration{spread.value() * 3 / 2}, seconds(60)); }

}  // namespace edgelog::uplink
