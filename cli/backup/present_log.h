#pragma once
// The log that a restore is about to replace.
#include <optional>

#include "cli/backup/folders.h"
#include "cloud-broker/restore/drivers/inventory.h"

namespace edgelog::backup {

using restore::Inventory;

// These give nothing if the directory holds no log that can be read.
std::optional<NodeId> node_of_log(const Path& directory);
std::optional<Inventory> inventory_of_log(const Path& directory);

}  // namespace edgelog::backup
