#pragma once
// edgelog send.
#include <vector>

#include "cli/commands/commands.h"

namespace edgelog::cli {

std::vector<Command> send_commands();

}  // namespace edgelog::cli
