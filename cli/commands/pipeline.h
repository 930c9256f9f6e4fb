#pragma once
// edgelog test, plan, apply and pull, and what they borrow from the other commands. cli/pipeline does the work.
#include <vector>

#include "cli/commands/call.h"
#include "cli/commands/commands.h"
#include "cli/fleet/folder.h"
#include "ops/devices/rules.h"
#include "ops/model/notice.h"

namespace edgelog::ops::cli {

std::vector<Command> pipeline_commands();
// The topics that the applied topics.toml puts in every server's lake. The call must be connected.
Result<std::vector<std::string>> applied_lake_topics(Call& call);

// Removes the mutes of rules that are gone, and says so.
Status end_mutes(Call& call, const std::vector<Mute>& outdated);
// What `edgelog topic set` says that this retention would delete.
std::string expiring_events_text(Cluster& cluster, const std::string& topic, std::int64_t retention_ms);
// The first step of `edgelog fleet apply`.
Status set_site_labels(Call& call, const std::vector<PlannedSite>& sites);

}  // namespace edgelog::ops::cli
