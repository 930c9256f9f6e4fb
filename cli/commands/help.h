#pragma once
// What the command says about its commands.
#include <string>
#include <vector>

#include "cli/commands/commands.h"

namespace edgelog::ops::cli {

// All commands by task, the everyday ones first.
Status print_overview();
Status print_help(const Command& command);
// Names the nearest command, or those that begin with the same word.
Error unknown_command(const std::vector<std::string>& words);

}  // namespace edgelog::ops::cli
