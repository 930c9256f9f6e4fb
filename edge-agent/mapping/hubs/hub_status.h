#pragma once
// The words in which hubs and devices say whether they are connected. Pure.
#include <optional>
#include <string_view>

namespace edgelog::agent {

// Reads `online`, `true` and their like in any case, alone or as the `state` or `value` of a JSON object.
std::optional<bool> says_online(std::string_view payload);

}  // namespace edgelog::agent
