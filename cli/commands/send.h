#pragma once
// edgelog send.
#include <vector>

#include "cli/commands/commands.h"

namespace edgelog::ops::cli {

std::vector<Command> send_commands();

}  // namespace edgelog::ops::cli
