#pragma once
// Reads and writes the register of which agent serves which site, and finds the viewers.
#include "cli/kafka/cluster.h"
#include "cli/model/site_effects.h"

namespace edgelog::cli {

// Returns what is stored, as far as it can be read. A survey also adds labels and first reports.
SiteRegister read_sites(Cluster& cluster);
// Fails if the changes would begin a register, and this login cannot tell whether there has been one.
Status check_may_begin(Cluster& cluster, const SiteRegister& sites);
// Checks that too. Writes the register's changes(), and then the copy of its mark if edgelog.alerts exists.
Status store_sites(Cluster& cluster, const SiteRegister& sites);

// A log that is used without a login has none.
Result<Viewers> read_viewers(Cluster& cluster);
// Whether any scope names sites, which those of 0.5 do not. False for a login that may not read rights.
Result<bool> has_viewer_of_sites(Cluster& cluster);

}  // namespace edgelog::cli
