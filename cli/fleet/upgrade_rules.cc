#include "cli/fleet/upgrade_rules.h"

#include <fmt/core.h>

#include <set>

#include "ops/model/upgrades.h"

namespace edgelog::ops::cli {
namespace {

using fleet::UpgradeState;

constexpr std::int64_t download_spared_ms = 86'400'000;

bool has_received_upgrade(const KnownSite& site) {
  return site.record && site.upgrade && site.record->report.upgrade.received == site.upgrade->hash;
}

bool is_failure(UpgradeState state) { return state == UpgradeState::refused || state == UpgradeState::reverted; }

bool runs_release(const fleet::UpgradeStatus& status, const fleet::Release& release) {
  if (!status.base.empty()) return status.base == release.sha256;
  // A Debian package has other files than the archive of its version.
  return status.running.number == release.version.number &&
         std::is_gteq(fleet::compare(status.running, release.version));
}

std::string upgrade_obstacle(const KnownSite& site, const fleet::Release& release) {
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  const std::strong_ordering age = fleet::compare(status.running, release.version);
  if (std::is_gt(age)) return fmt::format("it runs a later build, of {}, and no site goes back", status.running.number);
  if (std::is_eq(age)) return "it runs other files under this very version";
  if (!status.obstacle.empty()) return status.obstacle;
  if (status.key.empty()) return "it has not consented; run `sudo edgelog-agent upgrades on --key FILE` there";
  if (status.key != release.key)
    return fmt::format("it trusts the key {}, but the archive is signed with {}", status.key, release.key);
  if (!status.falls_back) return "it was first installed with 0.6, which cannot go back after a trial; install by hand";
  return "";
}

}  // namespace

bool has_open_upgrade(const KnownSite& site) {
  if (!site.upgrade || !site.record) return false;
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  if (!has_received_upgrade(site)) return true;
  return status.state != UpgradeState::applied && !is_failure(status.state);
}

bool has_open_upgrade(const KnownSite& site, const fleet::Release& release) {
  return has_open_upgrade(site) && site.upgrade->files == release.sha256;
}

bool has_failed_with(const KnownSite& site, const fleet::Release& release, bool online) {
  if (!site.record) return false;
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  if (!online && !site.silent_with.empty()) return site.silent_with == release.sha256;
  if (lacks_room(status)) return false;
  if (has_received_upgrade(site)) return site.upgrade->files == release.sha256 && is_failure(status.state);
  if (status.version != release.version.number) return false;
  // A site refuses an order that was withdrawn, which is no fault of the release.
  if (is_failure(status.state)) return status.state == UpgradeState::reverted;
  return !online && !site.upgrade && status.state != UpgradeState::applied;
}

bool has_taken(const KnownSite& site, const fleet::Release& release) {
  if (!site.record) return false;
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  return status.processor == release.processor && runs_release(status, release) &&
         status.version == release.version.number && !is_failure(status.state);
}

std::optional<SiteOutcome> left_release(const KnownSite& site, const fleet::Release& release) {
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  if (std::is_lt(fleet::compare(status.running, release.version))) return SiteOutcome{"reverted", status.reason};
  if (status.running == release.version && status.state != UpgradeState::trial) return std::nullopt;
  return has_taken(site, release) ? std::nullopt : std::optional(SiteOutcome{"called off"});
}

std::optional<SiteOutcome> settled_without_order(const KnownSite& site, const fleet::Release* release) {
  if (!site.record || site.record->report.upgrade.processor.empty())
    return SiteOutcome{"skipped", "its agent is of 0.5 or earlier, and needs one last upgrade by hand"};
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  if (release == nullptr)
    return SiteOutcome{"skipped", fmt::format("no archive is for its processor, {}", status.processor)};
  // The report is that of only one of them.
  if (site.record->twin) return SiteOutcome{"skipped", "two machines use this name; enrol one of them under another"};
  if (runs_release(status, *release)) {
    const bool was_tried = status.state == UpgradeState::applied && status.version == release->version.number;
    const bool is_same_build = !status.base.empty() || status.running == release->version;
    return SiteOutcome{"unchanged",
                       is_same_build ? "" : "it has another build of this number, which only a higher number replaces",
                       was_tried ? status.events : 0};
  }
  std::string why = upgrade_obstacle(site, *release);
  if (why.empty()) return std::nullopt;
  return SiteOutcome{"skipped", std::move(why)};
}

std::optional<SiteOutcome> withdrawal_outcome(const KnownSite& site) {
  const fleet::UpgradeStatus status = site.record ? site.record->report.upgrade : fleet::UpgradeStatus{};
  if (!site.upgrade) return std::nullopt;
  if (status.state == UpgradeState::trial)
    return SiteOutcome{"withdrawn",
                       fmt::format("it ends its trial of {}, unless its time was already over", status.version)};
  if (has_received_upgrade(site) && status.state == UpgradeState::applied)
    return SiteOutcome{"withdrawn",
                       fmt::format("it keeps {}, but a replacement box will not get that", status.version)};
  return SiteOutcome{"withdrawn"};
}

std::optional<SiteOutcome> upgrade_outcome(const KnownSite& site, const fleet::Release& release) {
  if (!site.record) return SiteOutcome{"forgotten"};
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  // Only what the site runs counts as success, whatever it says of its order.
  if (runs_release(status, release) && status.state != UpgradeState::trial)
    return SiteOutcome{"applied", "", status.version == release.version.number ? status.events : 0};
  if (!site.upgrade || site.upgrade->files != release.sha256)
    return SiteOutcome{"called off", "another command has changed its order"};
  // Neither of these says anything about the release.
  if (status.key.empty()) return SiteOutcome{"skipped", upgrade_obstacle(site, release), 0, true};
  if (has_received_upgrade(site) && lacks_room(status))
    return SiteOutcome{is_failure(status.state) ? "refused" : "under way", status.reason, 0, true};
  if (!has_received_upgrade(site) || !is_failure(status.state)) return std::nullopt;
  return SiteOutcome{std::string(fleet::name_of(status.state)), status.reason};
}

SiteOutcome overdue_upgrade(const KnownSite& site, bool online) {
  // Its last report may be from before its trial, so it may be the new version's victim whatever that says.
  if (!online) return {"silent", "it has gone offline"};
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  if (!has_received_upgrade(site) && status.state != UpgradeState::trial)
    return {"silent", "it has not confirmed the order"};
  if (status.state == UpgradeState::downloading) return {"under way", "it is still downloading"};
  if (status.state == UpgradeState::waiting) return {"under way", status.reason};
  return {"silent", "its trial has not ended"};
}

std::vector<fleet::StoredDownload> unused_downloads(const std::map<std::string, fleet::StoredDownload>& downloads,
                                                    const std::map<std::string, KnownSite>& sites, WallMillis now) {
  std::set<std::string> ordered, bases;
  for (const auto& [agent, site] : sites) {
    if (site.record) bases.insert(site.record->report.upgrade.base);
    if (!has_open_upgrade(site)) continue;
    ordered.insert(site.upgrade->download);
    bases.insert({site.upgrade->files, site.upgrade->base});
  }
  std::vector<fleet::StoredDownload> unused;
  for (const auto& [sha256, entry] : downloads) {
    const bool is_base = entry.download.base.empty() && bases.contains(entry.files);
    if (!is_base && !ordered.contains(sha256) && entry.stored_ms < now.value() - download_spared_ms)
      unused.push_back(entry);
  }
  return unused;
}

}  // namespace edgelog::ops::cli
