#pragma once
// The part of `edgelog alert ack` that ends the alerts about losses.
#include "cli/commands/call.h"

namespace edgelog::ops::cli {

// Takes the name of a site, agent, query or connector, or a kind for all. Prints each loss, and returns their number.
Result<std::int64_t> acknowledge_losses(Call& call, const std::string& name);

}  // namespace edgelog::ops::cli
