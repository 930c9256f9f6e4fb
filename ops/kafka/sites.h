#pragma once
// Reads and writes the register of which agent serves which site, and finds the viewers.
#include "ops/kafka/cluster.h"
#include "ops/model/site_effects.h"

namespace edgelog::ops {

// Returns what is stored, as far as it can be read. A survey also adds labels and first reports.
SiteRegister read_sites(Cluster& cluster);
// Fails if the changes would begin a register, and this login cannot tell whether there has been one.
Status check_may_begin(Cluster& cluster, const SiteRegister& sites);
// Checks that too. Writes the register's changes(), and then the copy of its mark if edgelog.alerts exists.
Status store_sites(Cluster& cluster, const SiteRegister& sites);
// Stores the first reports that `edgelog watch` has not stored yet, and returns the survey that found them.
Result<Snapshot> survey_and_store_sites(Cluster& cluster);
// Gives `register_mark` to each viewer from 0.5 that lacks it, after storing the register, and returns their number.
// Only an administrator may change rights, so `edgelog watch` cannot do this.
Result<std::int64_t> mark_old_viewers(Cluster& cluster);

// A log that is used without a login has none.
Result<Viewers> read_viewers(Cluster& cluster);
// Whether any viewer has `register_mark` or a scope that names sites. False for a login that may not read rights.
Result<bool> has_viewer_of_sites(Cluster& cluster);
// Whether there are viewers, and none of that kind.
Result<bool> has_only_unmarked_viewers(Cluster& cluster);

}  // namespace edgelog::ops
