#pragma once
// The flags that several commands about sites share.
#include <string>
#include <vector>

#include "cli/commands/call.h"

namespace edgelog::ops::cli {

// From one second to one day.
Result<Duration> duration_flag(const Call& call, const std::string& flag, const std::string& fallback);
// A misspelt label must not look like a fleet without such sites.
Status check_labels(const std::vector<std::string>& wanted, const std::vector<Agent>& agents);

}  // namespace edgelog::ops::cli
