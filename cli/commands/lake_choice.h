#pragma once
// The lake of this machine that a command works on.
#include "cli/commands/call.h"
#include "lake/settings/settings.h"

namespace edgelog::ops::cli {

// By the flags --worker-config and --lake.
Result<lake::Settings> chosen_lake(const Call& call);

}  // namespace edgelog::ops::cli
