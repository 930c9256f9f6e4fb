#pragma once
// Subscription identifiers that follow from a filter's text. A message that has waited at the server thus still names
// its filter after the client has restarted. Pure.
#include <cstdint>
#include <string_view>

#include "common/base/hash.h"

namespace edgelog::mqtt {

// MQTT allows 28 bits. The highest sets these apart from the small numbers in the sessions of 0.4 and 0.5.
inline constexpr std::uint32_t filter_id_bit = 1U << 27;
// It is added to a filter's identifier while a RETAIN flag means that the server had retained the message before.
inline constexpr std::uint32_t snapshot_id_bit = 1;

inline std::uint32_t filter_id(std::string_view filter) {
  return filter_id_bit | static_cast<std::uint32_t>(fnv1a(filter) % (filter_id_bit / 2) * 2);
}

inline bool is_snapshot_id(std::uint32_t id) { return id >= filter_id_bit && (id & snapshot_id_bit) != 0; }

}  // namespace edgelog::mqtt
