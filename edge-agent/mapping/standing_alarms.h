#pragma once
// An alarm that the server already retains when the agent first looks is still on, although nobody knows since when.
// Pure.
#include <string>
#include <string_view>

namespace edgelog::agent {

// Whether an event's value has the field of an alarm, on or off.
bool is_of_detector(std::string_view value);
// If the value says that an alarm is on and will end, this adds `age_unknown` to it and returns true.
bool mark_standing_alarm(std::string& value);

}  // namespace edgelog::agent
