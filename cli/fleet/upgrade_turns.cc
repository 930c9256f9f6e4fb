#include "cli/fleet/upgrade_turns.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/fleet/upgrade_rules.h"
#include "cli/fleet/waves.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops::cli {
namespace {

enum class UpgradeTurn : std::uint8_t { failed, ordered, begun, unmetered, metered, without_room };

UpgradeTurn turn_of(const UpgradeCandidate& one) {
  const KnownSite& site = *one.site;
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  if (has_failed_with(site, *one.release, one.online)) return UpgradeTurn::failed;
  if (lacks_room(status)) return UpgradeTurn::without_room;
  if (has_open_upgrade(site, *one.release)) return UpgradeTurn::ordered;
  if (status.version == one.release->version.number) return UpgradeTurn::begun;
  return status.metered ? UpgradeTurn::metered : UpgradeTurn::unmetered;
}

// A site at which it has failed tries it again only while the command can watch.
std::optional<SiteOutcome> settled_by_failure(const UpgradeCandidate& one, bool skip_failed) {
  if (!has_failed_with(*one.site, *one.release, one.online)) return std::nullopt;
  if (!one.online) return SiteOutcome{"skipped", "it is offline, and its upgrade to this version has failed"};
  if (skip_failed) return SiteOutcome{"skipped", "its upgrade to this version has failed"};
  return std::nullopt;
}

// Failures that cannot be tried again stop the rollout, as they would stop a wave.
std::string stop_by_offline_failures(const std::vector<UpgradeCandidate>& candidates) {
  struct Counts {
    std::size_t tried = 0, offline = 0;
  };
  std::map<std::string, Counts> by_processor;
  for (const UpgradeCandidate& one : candidates) {
    if (one.release == nullptr) continue;
    const auto settled = settled_without_order(*one.site, one.release);
    const bool has_failed = !settled && has_failed_with(*one.site, *one.release, one.online);
    Counts& counts = by_processor[one.release->processor];
    if (has_failed || (settled && settled->state == "unchanged")) ++counts.tried;
    if (has_failed && !one.online) ++counts.offline;
  }
  for (const auto& [processor, counts] : by_processor)
    if (are_too_many_failures(counts.offline, counts.tried))
      return fmt::format(
          "stopped at {}: more than 5 % of the sites that have tried this version have failed and are offline; repeat "
          "the command when they are back, or add --skip-failed",
          processor);
  return "";
}

}  // namespace

UpgradeTurns upgrade_turns(const std::vector<UpgradeCandidate>& candidates, bool skip_failed) {
  UpgradeTurns turns;
  const std::string stop = skip_failed ? "" : stop_by_offline_failures(candidates);
  std::vector<const UpgradeCandidate*> waiting;
  for (const UpgradeCandidate& one : candidates) {
    auto outcome = settled_without_order(*one.site, one.release);
    if (!outcome) {
      outcome = settled_by_failure(one, skip_failed);
      if (outcome && !skip_failed) ++turns.failed_offline[one.release->processor];
    }
    if (!outcome && !stop.empty()) {
      outcome = SiteOutcome{"not sent"};
      turns.stop = stop;
    }
    // An order for other files may be for the very version that is to be replaced. Without an archive for the site's
    // processor, its order is left alone.
    if (one.release != nullptr && has_open_upgrade(*one.site) &&
        (outcome || !has_open_upgrade(*one.site, *one.release)))
      turns.called_off.push_back(one.agent);
    if (outcome)
      turns.settled[one.agent] = std::move(*outcome);
    else
      waiting.push_back(&one);
  }
  std::ranges::stable_sort(waiting, {}, [](const UpgradeCandidate* one) { return turn_of(*one); });
  for (const UpgradeCandidate* one : waiting) {
    turns.agents.push_back(one->agent);
    if (turn_of(*one) == UpgradeTurn::failed) turns.retries.insert(one->agent);
  }
  return turns;
}

}  // namespace edgelog::ops::cli
