#include "ops/model/upgrades.h"

#include <fmt/core.h>

#include "ops/model/reported_cause.h"

namespace edgelog::ops {
namespace {

bool runs_at_least(const fleet::UpgradeStatus& status, const std::string& version) {
  return !version.empty() && std::is_gteq(fleet::compare({status.running.number}, {version}));
}

// A site learns of a withdrawal only when it asks for its download, so its report may still say that it waits.
std::string withdrawn_upgrade(const fleet::UpgradeStatus& status) {
  if (status.version.empty() || status.key.empty() || runs_at_least(status, status.version)) return "";
  const std::string end = status.state == fleet::UpgradeState::reverted ? "; reverted: " + status.reason : "";
  return fmt::format("upgrade to {} was withdrawn{}", status.version, end);
}

}  // namespace

bool lacks_room(const fleet::UpgradeStatus& status) {
  if (status.state == fleet::UpgradeState::waiting) return waits_for_room(status.reason);
  return status.state == fleet::UpgradeState::refused && has_lost_room(status.reason);
}

std::string failed_upgrade(const Agent& agent) {
  if (!agent.health) return "";
  const fleet::UpgradeStatus& status = agent.health->report.upgrade;
  if (status.key.empty() && !status.obstacle.empty())
    return "its consent to upgrades does not count: " + status.obstacle;
  if (!agent.upgrade_order) return "";
  const auto& [hash, version] = *agent.upgrade_order;
  if (hash.empty() && !status.key.empty() && !runs_at_least(status, version))
    return fmt::format("upgrade to {} is suspended, because the log was restored or long stopped", version);
  if (status.state != fleet::UpgradeState::refused && status.state != fleet::UpgradeState::reverted &&
      !lacks_room(status))
    return "";
  if (status.received != hash || status.key.empty() || runs_at_least(status, version)) return "";
  return fmt::format("upgrade{}{} {}: {}", version.empty() ? "" : " to ", version, fleet::name_of(status.state),
                     status.reason);
}

std::string upgrade_text(const Agent& agent) {
  if (!agent.health) return "";
  const fleet::UpgradeStatus& status = agent.health->report.upgrade;
  if (status.state == fleet::UpgradeState::trial) return status.version + " is on trial";
  if (!agent.upgrade_order) return withdrawn_upgrade(status);
  if (agent.upgrade_order->hash.empty()) return failed_upgrade(agent);
  if (const auto& [hash, version] = *agent.upgrade_order; status.received != hash)
    return version.empty() || runs_at_least(status, version) ? "" : fmt::format("upgrade to {} is queued", version);
  if (status.state == fleet::UpgradeState::downloading)
    return fmt::format("downloading {}, {} %", status.version, status.percent);
  if (status.state == fleet::UpgradeState::waiting)
    return fmt::format("upgrade to {} waits: {}", status.version, status.reason);
  return failed_upgrade(agent);
}

std::string upgrade_consent_text(const Agent& agent) {
  if (!agent.health || agent.health->report.upgrade.processor.empty()) return "by hand";
  const fleet::UpgradeStatus& status = agent.health->report.upgrade;
  if (!status.obstacle.empty()) return fmt::format("by hand, for {}: {}", status.processor, status.obstacle);
  if (status.key.empty()) return "by hand, for " + status.processor;
  return fmt::format("from the server, for {}, with the key {}", status.processor, status.key);
}

}  // namespace edgelog::ops
