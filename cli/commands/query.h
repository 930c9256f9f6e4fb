#pragma once
// edgelog query.
#include <vector>

#include "cli/commands/commands.h"

namespace edgelog::ops::cli {

std::vector<Command> query_commands();

}  // namespace edgelog::ops::cli
