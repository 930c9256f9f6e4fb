#pragma once
// Times in a named zone, by this machine's zone database. Any thread.
#include <cstdint>
#include <functional>
#include <string>

#include "ops/devices/hours.h"

namespace edgelog::ops {

using TimeText = std::function<std::string(std::int64_t ms)>;

// Returns an empty function unless `zone` is a known name such as "Europe/Amsterdam". `format` is that of strftime().
TimeText times_in_zone(const std::string& zone, const std::string& format);
MinuteOfDay minutes_in_zone(const std::string& zone);

}  // namespace edgelog::ops
