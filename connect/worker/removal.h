#pragma once
// --remove-source: drops what a source keeps in PostgreSQL. Table and topic stay.
#include <string>

#include "connect/worker/settings.h"

namespace edgelog::connect {

// Returns whether there was a slot or a publication. Code::locked: a worker still runs the source.
Result<bool> drop_slot(const SourceConfig& source);
// Returns the exit code.
int remove_source(const ConnectConfig& config, const std::string& name);

}  // namespace edgelog::connect
