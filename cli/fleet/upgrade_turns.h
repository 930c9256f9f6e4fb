#pragma once
// Which sites get a release, and in which order. Failures count across commands: a release goes to no further site
// before those at which it has failed have tried it again. Pure.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/fleet/order_sender.h"

namespace edgelog::ops::cli {

struct UpgradeCandidate {
  std::string agent;
  const KnownSite* site = nullptr;
  const fleet::Release* release = nullptr;  // for its processor; null: there is none
  bool online = false;
};

struct UpgradeTurns {
  Outcomes settled;                                   // the sites that get no order
  std::vector<std::string> agents;                    // the others, in the order of their turns
  std::set<std::string> retries;                      // those of them at which the release has failed; they come first
  std::map<std::string, std::size_t> failed_offline;  // how many more cannot try it again, by processor
  std::vector<std::string> called_off;                // the sites whose open orders are withdrawn first
  std::string stop;                                   // why no site gets an order although some could take it
};

// `skip_failed` leaves out the sites at which the release has failed, so that they hold up no others.
UpgradeTurns upgrade_turns(const std::vector<UpgradeCandidate>& candidates, bool skip_failed);

}  // namespace edgelog::ops::cli
