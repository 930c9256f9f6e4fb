#pragma once
// edgelog recompute.
#include "cli/commands/commands.h"

namespace edgelog::ops::cli {

Command recompute_command();

}  // namespace edgelog::ops::cli
