#pragma once
// Tells a sensor, which reports whether or not anybody is there, from a lamp or a door, which reports its use. Pure.
#include <span>
#include <string_view>

#include "common/json/reader.h"

namespace edgelog::ops {

// Whether an event with these fields is a sensor's reading. Any number counts unless it is known to be something else.
bool is_measurement(std::string_view key, std::span<const json::Field> fields);

}  // namespace edgelog::ops
