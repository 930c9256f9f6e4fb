#pragma once
// Stops the server's systemd services for a restore, and starts the same ones again.
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::backup {

// Returns the units that ran. Without systemd there are none.
Result<std::vector<std::string>> stop_services();
Status start_services(const std::vector<std::string>& units);

}  // namespace edgelog::backup
