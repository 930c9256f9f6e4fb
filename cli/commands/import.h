#pragma once
// `edgelog import`, whose work is in cli/import.
#include "cli/commands/commands.h"

namespace edgelog::ops::cli {

std::vector<Command> import_commands();

}  // namespace edgelog::ops::cli
