#include "cli/fleet/upgrade_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "cli/fleet/upgrade_rules.h"
#include "cli/fleet/wave_health.h"
#include "cli/fleet/waves.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

const fleet::UpgradeStatus& upgrade_status(const SiteLog& log, const std::string& agent) {
  return log.site(agent).record->report.upgrade;
}

const Archive* archive_for(const KnownSite& site, const UpgradeArchives& archives) {
  for (const Archive& archive : archives.newest)
    if (site.record && site.record->report.upgrade.processor == archive.release.processor) return &archive;
  return nullptr;
}

// A site on trial reports no base, and must not get another order for that.
const std::string& base_of(const KnownSite& site, const fleet::Release& release) {
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  const bool tries_it =
      status.state == fleet::UpgradeState::trial && site.upgrade && site.upgrade->files == release.sha256;
  return tries_it ? site.upgrade->base : status.base;
}

Result<std::optional<release::Tree>> files_with_digest(const std::string& digest, const UpgradeArchives& archives,
                                                       const DownloadStore& store) {
  for (const Archive& archive : archives.older)
    if (archive.release.sha256 == digest) return std::optional(archive.files);
  return store.files(digest);
}

Status choose_downloads(UpgradePlan& plan, const Archive& archive, const UpgradeArchives& archives,
                        const DownloadStore& store) {
  std::map<std::string, std::vector<UpgradeSite*>> by_base;
  for (UpgradeSite& site : plan.sites)
    if (site.archive == &archive) by_base[base_of(store.log.site(site.agent), archive.release)].push_back(&site);
  if (by_base.empty()) return Ok{};
  auto whole = TAKE(store.prepare(archive, {}));
  for (const auto& [digest, sites] : by_base) {
    fleet::Download smallest = whole.entry.download;
    const auto base = TAKE(files_with_digest(digest, archives, store));
    if (base) {
      auto difference = TAKE(store.prepare(archive, *base));
      if (difference.entry.download.bytes < smallest.bytes) {
        smallest = difference.entry.download;
        plan.downloads.push_back(std::move(difference));
      }
    }
    for (UpgradeSite* site : sites) site->download = smallest;
  }
  plan.downloads.push_back(std::move(whole));
  return Ok{};
}

std::string metered_cost(const UpgradePlan& plan, const SiteLog& log) {
  std::int64_t sites = 0, sum = 0, most = 0;
  for (const UpgradeSite& site : plan.sites) {
    if (!upgrade_status(log, site.agent).metered) continue;
    ++sites;
    sum += site.download.bytes;
    most = std::max(most, site.download.bytes);
  }
  if (sites == 0) return "None of them has a metered link.";
  return fmt::format("{} will pay for {} in all, and at most {} each, plus the link's overhead.",
                     plural(sites, "metered site"), size_text(sum), size_text(most));
}

// A dead site's last report says that it runs the version. If no wave follows, no later check would judge it.
void name_vanished_sites(UpgradePlan& plan, const Archive& archive, const SiteLog& log) {
  std::size_t taken = 0;
  std::vector<SiteOutcome*> vanished;
  for (auto& [agent, outcome] : plan.turns.settled) {
    if (outcome.state != "unchanged" || !has_taken(log.site(agent), archive.release)) continue;
    ++taken;
    if (has_vanished(log, agent)) vanished.push_back(&outcome);
  }
  const bool goes_on = std::ranges::count(plan.sites, &archive, &UpgradeSite::archive) > 0;
  const bool has_failed = !goes_on && !plan.skips_failed && are_too_many_failures(vanished.size(), taken);
  for (SiteOutcome* outcome : vanished)
    *outcome = {has_failed ? "silent" : "offline", "it has gone offline after its trial"};
}

}  // namespace

Result<UpgradePlan> plan_upgrade(const std::vector<std::string>& agents, const UpgradeArchives& archives,
                                 const DownloadStore& store, bool skip_failed) {
  std::vector<UpgradeCandidate> candidates;
  candidates.reserve(agents.size());
  for (const std::string& agent : agents) {
    const KnownSite& known = store.log.site(agent);
    const Archive* const archive = archive_for(known, archives);
    candidates.push_back({agent, &known, archive != nullptr ? &archive->release : nullptr, store.log.is_online(agent)});
  }
  UpgradePlan plan{upgrade_turns(candidates, skip_failed)};
  plan.skips_failed = skip_failed;
  for (const std::string& agent : plan.turns.agents)
    plan.sites.push_back({agent, archive_for(store.log.site(agent), archives)});
  for (const Archive& archive : archives.newest) {
    name_vanished_sites(plan, archive, store.log);
    TRY(choose_downloads(plan, archive, archives, store));
  }
  return plan;
}

std::vector<std::string> upgrade_costs(const UpgradePlan& plan, const SiteLog& log) {
  std::map<std::string, std::int64_t> counts;
  std::set<std::string> unknown_bases;
  for (const UpgradeSite& site : plan.sites) {
    const fleet::UpgradeStatus& status = upgrade_status(log, site.agent);
    const bool is_whole = site.download.base.empty();
    ++counts[fmt::format("{} for {}, {}: {}", site.archive->release.version.number, status.processor,
                         is_whole ? "whole" : "as the difference to " + status.running.number,
                         size_text(site.download.bytes))];
    if (is_whole && status.metered && !status.base.empty()) unknown_bases.insert(status.running.number);
  }
  std::vector<std::string> lines{
      fmt::format("{} will download and try a new version:", plural(std::ssize(plan.sites), "site"))};
  for (const auto& [what, count] : counts) lines.push_back(fmt::format("  {} to {}", what, plural(count, "site")));
  lines.push_back(metered_cost(plan, log));
  if (!unknown_bases.empty())
    lines.push_back(fmt::format("If you also give the archives of {}, they can get a difference.",
                                joined({unknown_bases.begin(), unknown_bases.end()})));
  if (!plan.turns.retries.empty())
    lines.push_back(
        fmt::format("This version has failed at {}, which must try it again first; --skip-failed goes on without.",
                    plural(std::ssize(plan.turns.retries), "site")));
  return lines;
}

}  // namespace edgelog::ops::cli
