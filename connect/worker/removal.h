#pragma once
// --remove-source: drops what a source keeps in PostgreSQL. Table and topic stay.
#include <string>

#include "connect/worker/settings.h"

namespace edgelog::connect {

// Returns the exit code.
int remove_source(const ConnectConfig& config, const std::string& name);

}  // namespace edgelog::connect
