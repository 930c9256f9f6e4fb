#include "cli/model/upgrades.h"

#include <fmt/core.h>

namespace edgelog::cli {

std::string failed_upgrade(const Agent& agent) {
  if (!agent.health) return "";
  const fleet::UpgradeStatus& status = agent.health->report.upgrade;
  if (status.state != fleet::UpgradeState::refused && status.state != fleet::UpgradeState::reverted) return "";
  const bool is_overtaken =
      !status.version.empty() && std::is_gteq(fleet::compare({status.running.number}, {status.version}));
  if (status.key.empty() || is_overtaken) return "";
  return fmt::format("upgrade{}{} {}: {}", status.version.empty() ? "" : " to ", status.version,
                     fleet::name_of(status.state), status.reason);
}

std::string upgrade_text(const Agent& agent) {
  if (!agent.health) return "";
  const fleet::UpgradeStatus& status = agent.health->report.upgrade;
  if (status.state == fleet::UpgradeState::downloading)
    return fmt::format("downloading {}, {} %", status.version, status.percent);
  if (status.state == fleet::UpgradeState::waiting)
    return fmt::format("upgrade to {} waits: {}", status.version, status.reason);
  return status.state == fleet::UpgradeState::trial ? status.version + " is on trial" : failed_upgrade(agent);
}

std::string upgrade_consent_text(const Agent& agent) {
  if (!agent.health || agent.health->report.upgrade.processor.empty()) return "by hand";
  const fleet::UpgradeStatus& status = agent.health->report.upgrade;
  if (!status.obstacle.empty()) return fmt::format("by hand, for {}: {}", status.processor, status.obstacle);
  if (status.key.empty()) return "by hand, for " + status.processor;
  return fmt::format("from the server, for {}, with the key {}", status.processor, status.key);
}

}  // namespace edgelog::cli
