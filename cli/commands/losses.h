#pragma once
// edgelog losses --site, and the gap of a box that is forgotten with a backlog.
#include "cli/commands/call.h"

namespace edgelog::ops::cli {

Status site_losses(Call& call);

// Writes the gap `replaced` if the agent's last heartbeat had a backlog.
Status record_abandoned_backlog(Call& call, const Snapshot& snapshot, const Agent& agent);

}  // namespace edgelog::ops::cli
