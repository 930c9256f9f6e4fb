#pragma once
// edgelog replay.
#include <vector>

#include "cli/commands/commands.h"

namespace edgelog::ops::cli {

std::vector<Command> replay_commands();

}  // namespace edgelog::ops::cli
