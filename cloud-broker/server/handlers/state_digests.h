#pragma once
// The broker's side of common/wire/digest_states.h. Each digest is made from the present state when it is asked for, so
// no change has to report itself.
#include <optional>
#include <string>
#include <string_view>

#include "cloud-broker/server/world.h"

namespace edgelog::broker {

// None: there is no digest of that name.
std::optional<std::string> digest_state(const World& world, std::string_view name);

}  // namespace edgelog::broker
