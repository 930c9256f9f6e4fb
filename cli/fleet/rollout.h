#pragma once
// `edgelog fleet apply`: takes the bundles to their sites, wave by wave. It keeps nothing itself: the log says how far
// an interrupted command came.
#include <functional>
#include <string>
#include <vector>

#include "cli/fleet/ask.h"
#include "cli/fleet/field_uses.h"
#include "cli/fleet/order_sender.h"

namespace edgelog::ops::cli {

inline constexpr int exit_sites_away = 3;  // nothing failed, but offline sites have yet to apply their orders

struct RolloutOptions {
  fleet::Labels only;  // the sites that have all of these labels
  bool dry_run = false, allow_idle = false, json = false;
  // Gets the sites as they were before, once the labels are written or a dry run has left them out.
  std::function<Status(const Snapshot&)> explain_labels = {};
  std::optional<FieldUses> uses = {};  // of rules and queries that are yet to be applied; default: of the present ones
};

// Writes the labels that differ from the log's, and returns the number of their sites.
Result<std::int64_t> write_labels(Cluster& cluster, const SiteLog& log, const std::vector<PlannedSite>& sites);

// Prints as it goes, and returns the exit code.
Result<int> roll_out(const std::vector<PlannedSite>& sites, const RolloutOptions& options, const OrderSender& sender,
                     const Asker& asker);

}  // namespace edgelog::ops::cli
