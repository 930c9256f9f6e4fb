#pragma once
// The rows of the command table for devices and alerts.
#include "cli/commands/commands.h"

namespace edgelog::cli {

std::vector<Command> device_commands();

}  // namespace edgelog::cli
