#pragma once
// Reads one message of Home Assistant's MQTT discovery. Source: its "MQTT Discovery", and its table of abbreviations.
// docs/internals/formats.md lists the attributes that an entity gets here. Pure.
#include <optional>
#include <string_view>
#include <vector>

#include "edge-agent/mapping/hubs/entity_model.h"

namespace edgelog::agent {

// `path` is COMPONENT/[NODE/]OBJECT. A thermostat becomes one entity for each of its readings, and whatever has no
// state, such as a button, becomes none. Nothing: the payload is no JSON object.
std::optional<std::vector<Attributes>> read_announcement(std::string_view path, std::string_view payload);

// The `name` of the message's `device`. It is empty if there is none.
std::string announced_device_name(std::string_view payload);

// A state topic with `+`. Its last level must be spelled out, so that it brings nothing that lies beside the state.
bool is_followable_filter(std::string_view topic);
// Whether the agent may subscribe to a topic that an announcement names.
bool is_followable(std::string_view topic);

}  // namespace edgelog::agent
