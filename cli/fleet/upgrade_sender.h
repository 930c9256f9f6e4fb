#pragma once
// Signs upgrade orders, writes them to the log, and waits for what their sites report.
#include <span>
#include <string>
#include <vector>

#include "cli/fleet/upgrade_plan.h"

namespace edgelog::ops::cli {

struct UpgradeSender {
  using Sites = std::span<const UpgradeSite* const>;

  Cluster& cluster;
  SiteLog& log;
  const Signer& signer;
  Duration trial, timeout;

  // The log has an open order with this release and download.
  bool is_under_way(const UpgradeSite& site) const;
  // Leaves out those that are under way, or were forgotten meanwhile.
  Status send(Sites sites) const;
  // Has an outcome for each. It waits for a site until its report has not changed for the trial and the timeout.
  Result<Outcomes> await(Sites sites, const std::string& title) const;
};

}  // namespace edgelog::ops::cli
