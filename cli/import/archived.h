#pragma once
// What the lake has of a file's devices and period, after retention has deleted it from the log.
#include "cli/import/earlier.h"

namespace edgelog::ops::importing {

using TakeStored = std::function<void(const StoredEvent&)>;

// Gives the events of the file's devices, and those of other imports that the file may repeat under a new name. It
// leaves out undone imports. It fails if a lake has such a period and cannot give it now.
Status read_archived(Cluster& cluster, const ImportRecord& own, const Findings& file, const Imports& all,
                     const TakeStored& take);

}  // namespace edgelog::ops::importing
