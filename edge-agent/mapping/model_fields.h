#pragma once
// What the event model (event-model.md in the manual) demands of the fields that alarms, limits and pages read. Pure.
#include <optional>
#include <string_view>

#include "edge-agent/mapping/json.h"

namespace edgelog::agent {

// Nothing for a field about which the model demands nothing here.
std::optional<JsonKind> kind_in_model(std::string_view field);

// False for a number that no working sensor gives, such as a valve's -1 or a battery's 255.
bool is_possible_reading(std::string_view field, double value);

}  // namespace edgelog::agent
