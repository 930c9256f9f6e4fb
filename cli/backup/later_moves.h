#pragma once
// A restore on the same machine keeps each later `edgelog agent move`. Otherwise a site's commands would go to the
// agent that has left it, and the viewers of that agent's new site would see none of its events.
#include <string>
#include <vector>

#include "cli/backup/present_log.h"

namespace edgelog::backup {

// Adds them to the new log in `store`, and returns the report. `present` is null unless it has gone on from the backup.
Result<std::vector<std::string>> keep_later_moves(PresentLog* present, broker::Store& store,
                                                  const broker::Controller& controller, WallMillis at);

}  // namespace edgelog::backup
