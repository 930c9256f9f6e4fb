#pragma once
// The broker's side of common/wire/operator_configs.h.
#include <optional>
#include <string>
#include <string_view>

#include "cloud-broker/server/world.h"
#include "common/wire/incremental_alter_configs.h"

namespace edgelog::broker {

// None: there is no state of that name.
std::optional<std::string> operator_state(World& world, std::string_view name, WallMillis wall);

// False: the request is no action, and has not been answered.
bool take_operator_action(World& world, const Context& context, const wire::IncrementalAlterConfigsRequest& request);

}  // namespace edgelog::broker
