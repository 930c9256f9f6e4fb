#pragma once
// edgelog alert list, ack, mute and unmute, and what `edgelog status` says about alarms.
#include "cli/commands/commands.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops::cli {

std::vector<Command> alert_commands();

// Prints the open alarms by site, without their devices; nothing if there are none.
void print_alarms(const Snapshot& snapshot);
// Prints which sites are muted, and of which no destination hears.
void print_coverage(const Snapshot& snapshot);

}  // namespace edgelog::ops::cli
