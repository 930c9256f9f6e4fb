#pragma once
// Reads the device's time in a message that a mapping has refused, and for which no rule can therefore tell it.
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/json/reader.h"

namespace edgelog::ops::erasing {

// In milliseconds. It is the time in the members of a JSON object whose names speak of one, such as `ts` or
// `eventTime`: in ISO 8601, or as a number since 1970. Nothing if they state none or several between the year 2000 and
// the arrival.
std::optional<std::int64_t> time_in_message(std::string_view message, std::int64_t arrival_ms, json::Reader& reader);
// Whether anything in the message looks like a date or a time before its arrival, under any name and in any format.
bool may_state_time(std::string_view message, std::int64_t arrival_ms);

}  // namespace edgelog::ops::erasing
