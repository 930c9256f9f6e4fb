#pragma once
// Chooses the event rules that apply to a message, and makes their events. Pure.
#include <string>
#include <vector>

#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

// The longest part of a key behind the device's name.
inline constexpr std::size_t sensor_name_max = 1024;

// Appends to `out`, whose key is set, or refuses it. `told` are the fields that a header has already. Returns whether
// a rule understood the message, even if there was nothing to store.
bool make_events(const TopicRule& rule, const Template::Inputs& inputs, const std::vector<std::string>& told,
                 Mapped& out);

}  // namespace edgelog::agent
