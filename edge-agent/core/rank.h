#pragma once
// Which stream is sent first when the link cannot take all at once.
#include <algorithm>
#include <array>
#include <compare>
#include <cstdint>
#include <string_view>

namespace edgelog::agent {

inline constexpr std::string_view alarms_stream = "alarms", doors_stream = "doors";
inline constexpr std::array<std::string_view, 3> safety_streams{doors_stream, "locks", alarms_stream};
// The shipped mappings put smoke, leaks and forced doors into the stream that is named after their system.
inline constexpr std::array<std::string_view, 10> mixed_streams{
    "zigbee", "tasmota", "shelly", "homeassistant", "esphome", "sparkplug", "lorawan", "nuki", "hikvision", "dahua"};

// The greater rank goes first.
struct Rank {
  std::int32_t priority = 0;  // the stream's setting
  std::int32_t urgency = 0;   // by the stream's name
  auto operator<=>(const Rank&) const = default;
};

inline constexpr std::int32_t safety_urgency = 2;

inline std::int32_t urgency_of(std::string_view topic) {
  if (std::ranges::count(safety_streams, topic) > 0) return safety_urgency;
  return std::ranges::count(mixed_streams, topic) > 0 ? 1 : 0;
}

}  // namespace edgelog::agent
