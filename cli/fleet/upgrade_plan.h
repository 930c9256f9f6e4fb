#pragma once
// Which site gets which download, and what that costs. Making a plan writes nothing.
#include <map>
#include <string>
#include <vector>

#include "cli/fleet/download_store.h"
#include "cli/fleet/order_sender.h"

namespace edgelog::cli {

struct UpgradeSite {
  std::string agent;
  const Archive* archive = nullptr;
  fleet::Download download = {};
};

struct UpgradePlan {
  Outcomes settled;                         // the sites that get no order
  std::vector<UpgradeSite> sites;           // the others, in the order of their turns
  std::vector<PreparedDownload> downloads;  // with each whole release, from which later differences are computed
  std::vector<std::string> called_off;      // the sites whose open orders are withdrawn first
};

// The plan refers to `archives`.
Result<UpgradePlan> plan_upgrade(const std::vector<std::string>& agents, const UpgradeArchives& archives,
                                 const DownloadStore& store);

// Sentences on what the sites will download, and what the metered ones will pay.
std::vector<std::string> upgrade_costs(const UpgradePlan& plan, const SiteLog& log);

}  // namespace edgelog::cli
