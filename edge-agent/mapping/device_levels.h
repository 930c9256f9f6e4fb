#pragma once
// Finds a device's name of several topic levels, for a mapping with `device_endings`. A pattern cannot say where such a
// name ends, since in shellies/floor1/kitchen/relay/0 any level could be the last. The topic's ending can. Pure.
#include <cstddef>
#include <string_view>

#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

struct DeviceLevels {
  std::size_t first = 0, count = 1;
};

// The name begins behind the most literal levels that a pattern has before its {device}, and ends before the longest
// of the mapping's endings that fits. Without one, it has one level.
DeviceLevels find_device_levels(const Mapping& mapping, std::string_view topic);

}  // namespace edgelog::agent
