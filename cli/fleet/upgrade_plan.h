#pragma once
// Which site gets which download, and what that costs. Making a plan writes nothing.
#include <map>
#include <string>
#include <vector>

#include "cli/fleet/download_store.h"
#include "cli/fleet/upgrade_turns.h"

namespace edgelog::ops::cli {

struct UpgradeSite {
  std::string agent;
  const Archive* archive = nullptr;
  fleet::Download download = {};
};

struct UpgradePlan {
  UpgradeTurns turns;
  std::vector<UpgradeSite> sites = {};           // for each of `turns.agents`
  std::vector<PreparedDownload> downloads = {};  // with each whole release, from which later differences are computed
  bool skips_failed = false;
};

// The plan refers to `archives`.
Result<UpgradePlan> plan_upgrade(const std::vector<std::string>& agents, const UpgradeArchives& archives,
                                 const DownloadStore& store, bool skip_failed);

// Sentences on what the sites will download, and what the metered ones will pay.
std::vector<std::string> upgrade_costs(const UpgradePlan& plan, const SiteLog& log);

}  // namespace edgelog::ops::cli
