#pragma once
// edgelog alert list, ack, mute and unmute, and what `edgelog status` says about alarms.
#include "cli/commands/commands.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops::cli {

std::vector<Command> alert_commands();

// Prints the open alarms by site and the alerts, under the headings of their classes.
void print_attention(const Snapshot& snapshot);
// Prints how many sites have sent their last days again after a restore; nothing at other times.
void print_refill(Call& call, const Snapshot& snapshot);
// Prints which sites are muted, and of which no destination hears.
void print_coverage(const Snapshot& snapshot);

}  // namespace edgelog::ops::cli
