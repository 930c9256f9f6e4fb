#pragma once
// Records in the audit trail the commands whose meaning a broker cannot see: orders, erasures, invitations and others.
// A trail that cannot be written causes a warning and stops no command, because a revocation must always work.
#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "common/audit/entry.h"

namespace edgelog::ops::cli {

// Runs a command of this program. A recorded one gets an entry before it starts and one when it ends.
Status run_recorded(const Command& command, Call& call);

// Returns whether this command of another program is to be recorded.
bool is_recorded_program(const Command& command);
// Records that it has succeeded.
void record_program(const Command& command, Call& call);

// Writes further entries in the caller's name. Returns false if there is no trail, or it cannot be written.
bool record_entries(const ClusterOptions& options, std::vector<audit::Entry> entries);

}  // namespace edgelog::ops::cli
