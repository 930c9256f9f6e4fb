#pragma once
// `edgelog fleet upgrade`: takes a release to the sites, in waves for each processor. It keeps nothing
// itself: the log says how far an interrupted command came.
#include "cli/fleet/tally.h"
#include "cli/fleet/upgrade_sender.h"

namespace edgelog::ops::cli {

// Stores the plan's downloads first, and removes those that nobody needs last. `tally` gets each of the plan's `sites`.
Status roll_out_upgrade(const UpgradePlan& plan, const UpgradeSender& sender, bool allow_idle, RolloutTally& tally);

}  // namespace edgelog::ops::cli
