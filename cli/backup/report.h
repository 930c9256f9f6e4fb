#pragma once
// The sentences with which a restore says what went back. Pure.
#include <optional>
#include <string>
#include <vector>

#include "cli/backup/inventory.h"
#include "cli/backup/server_files.h"

namespace edgelog::backup {

// `replaced` is the log that was there before, if it could be read.
std::vector<std::string> partition_lines(const Inventory& restored, const std::optional<Inventory>& replaced);
std::vector<std::string> user_lines(const Inventory& restored, const std::optional<Inventory>& replaced);
std::string revocation_line(const ServerFiles::Sites& sites);

}  // namespace edgelog::backup
