#include "cli/fleet/upgrade_sender.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/fleet/upgrade_rules.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::size_t upgrades_signed_at_once = 500;
constexpr Duration upgrade_poll = milliseconds(250);

struct AwaitedSite {
  const UpgradeSite* site;
  Instant give_up;
  std::int64_t progress = 0;
  bool has_repeated = false;
};

// A repeated trial is no progress. await() allows for one, so that no site can keep the command waiting.
std::int64_t upgrade_progress(const KnownSite& site) {
  if (!site.record || !site.upgrade || site.record->report.upgrade.serial != site.upgrade->serial) return 0;
  const fleet::UpgradeStatus& status = site.record->report.upgrade;
  return status.state == fleet::UpgradeState::trial ? 102 : 1 + std::clamp<std::int64_t>(status.percent, 0, 100);
}

}  // namespace

bool UpgradeSender::is_under_way(const UpgradeSite& site) const {
  const KnownSite& known = log.site(site.agent);
  return has_open_upgrade(known) && known.upgrade->download == site.download.sha256 &&
         known.upgrade->release == fleet::short_hash(fleet::encode(site.archive->release));
}

Status UpgradeSender::send(Sites sites) const {
  const std::string author = author_name();
  while (!sites.empty()) {
    std::vector<std::string> keys, documents;
    for (; !sites.empty() && keys.size() < upgrades_signed_at_once; sites = sites.subspan(1)) {
      const UpgradeSite& site = *sites.front();
      const KnownSite& known = log.site(site.agent);
      if (!known.record || is_under_way(site)) continue;
      const std::int64_t seen =
          std::max(known.record->report.upgrade.serial, known.upgrade ? known.upgrade->serial : 0);
      keys.push_back(fleet::key_of(fleet::Kind::upgrade, site.agent));
      const fleet::UpgradeOrder order{site.agent, serial_after(seen),           author,
                                      trial,      site.archive->signed_release, site.download};
      documents.push_back(fleet::encode(order));
    }
    TRY(write_signed(cluster, signer, keys, documents));
    show_progress(fmt::format("Signing: {} left", plural(std::ssize(sites), "order")));
  }
  return log.read_on();
}

Result<Outcomes> UpgradeSender::await(Sites sites, const std::string& title) const {
  std::vector<AwaitedSite> open;
  open.reserve(sites.size());
  for (const UpgradeSite* site : sites) open.push_back({site, io::boottime_now() + trial + timeout});
  Outcomes outcomes;
  while (true) {
    const Instant now = io::boottime_now();
    std::erase_if(open, [&](const AwaitedSite& one) {
      auto outcome = upgrade_outcome(log.site(one.site->agent), one.site->archive->release);
      if (outcome) outcomes[one.site->agent] = std::move(*outcome);
      return outcome.has_value();
    });
    std::int64_t on_trial = 0;
    for (AwaitedSite& one : open) {
      const std::int64_t progress = upgrade_progress(log.site(one.site->agent));
      if (progress > one.progress) one = {one.site, now + trial + timeout, progress};
      if (one.progress > 101 && progress == 101 && !std::exchange(one.has_repeated, true))
        one.give_up = now + trial + trial + timeout;  // The former version first runs for as long as a trial.
      if (one.progress > 101) ++on_trial;
    }
    if (std::ranges::all_of(open, [&](const AwaitedSite& one) { return now >= one.give_up; })) break;
    show_progress(fmt::format("{}: {} downloading, {} on trial, {} done", title,
                              count_text(std::ssize(open) - on_trial), count_text(on_trial),
                              count_text(std::ssize(outcomes))));
    cluster.pause(upgrade_poll);
    // A broker that restarts meanwhile must not end a rollout.
    if (const Status read = log.read_on(); !read && read.error().code != Code::timeout) return read.error();
  }
  if (open.empty()) return outcomes;
  TRY(log.refresh_online());
  TRY(log.read_on());
  TableWriter silences(cluster, std::string(fleet::sites_topic));
  for (const AwaitedSite& one : open) {
    const KnownSite& known = log.site(one.site->agent);
    const auto outcome = upgrade_outcome(known, one.site->archive->release);
    outcomes[one.site->agent] = outcome ? *outcome : overdue_upgrade(known, log.is_online(one.site->agent));
    if (outcomes[one.site->agent].state == "silent")
      silences.put(std::string(silence_prefix) + one.site->agent, one.site->archive->release.sha256);
  }
  TRY(silences.flush());
  return outcomes;
}

}  // namespace edgelog::ops::cli
