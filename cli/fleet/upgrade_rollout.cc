#include "cli/fleet/upgrade_rollout.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/fleet/upgrade_rules.h"
#include "cli/fleet/wave_runner.h"
#include "ops/model/format.h"
#include "ops/model/upgrades.h"

namespace edgelog::ops::cli {
namespace {

std::string stop_text(const WaveStop& stop) {
  using Cause = WaveStop::Cause;
  if (stop.cause == Cause::failures)
    return fmt::format(
        "stopped at {}: {}. Roll a corrected version out, or add --skip-failed if the fault lies with those sites",
        stop.group, stop.why);
  if (stop.cause == Cause::quiet)
    return fmt::format(
        "paused at {}: no site that runs this version has stored an event meanwhile; repeat the command, or add "
        "--allow-idle",
        stop.group);
  if (stop.cause == Cause::called_off) return "stopped: another command has changed orders of this one";
  return fmt::format("paused at {}: {}", stop.group,
                     stop.cause == Cause::unfinished
                         ? "most of the wave has not ended; repeat the command to go on"
                         : "no site has delivered an event during its trial; repeat the command to try the next site, "
                           "or add --allow-idle");
}

class UpgradeRollout {
 public:
  UpgradeRollout(const UpgradePlan& plan, const UpgradeSender& sender, bool allow_idle, RolloutTally& tally)
      : plan_(plan), sender_(sender), log_(sender.log), allow_idle_(allow_idle), tally_(tally) {}

  Status run() {
    const DownloadStore store{sender_.cluster, log_};
    for (const PreparedDownload& download : plan_.downloads) TRY(store.store(download));
    TRY(log_.read_on());  // the question may have been open for long
    TRY(log_.refresh_online());
    sort_out();
    TRY(withdraw(plan_.turns.called_off));
    TRY(run_waves());
    TRY(log_.read_on());
    for (const fleet::StoredDownload& entry : unused_downloads(log_.downloads(), log_.sites(), io::wall_now()))
      if (!is_planned(entry)) TRY(store.remove(entry));
    return Ok{};
  }

 private:
  using Sites = std::vector<const UpgradeSite*>;

  static const std::string& processor_of(const UpgradeSite& site) { return site.archive->release.processor; }

  bool is_planned(const fleet::StoredDownload& entry) const {
    return std::ranges::any_of(plan_.downloads,
                               [&](const PreparedDownload& one) { return one.entry.download == entry.download; });
  }

  void sort_out() {
    struct Group {
      Waves::Done done;
      std::vector<std::string> waiting;
      Waves::Failed failed{0, 0};
      EarlierSites earlier;
    };
    std::map<std::string, Group> by_processor;
    for (const auto& [agent, outcome] : plan_.turns.settled)
      if (const auto& record = log_.site(agent).record; record && outcome.state == "unchanged" && log_.is_online(agent))
        by_processor[record->report.upgrade.processor].done.add(outcome.messages);
    for (const UpgradeSite& site : plan_.sites) {
      by_agent_[site.agent] = &site;
      Group& group = by_processor[processor_of(site)];
      releases_[processor_of(site)] = &site.archive->release;
      const bool is_retry = plan_.turns.retries.contains(site.agent);
      if (is_retry) ++group.failed.retries;
      if (is_retry || log_.is_online(site.agent) || must_be_awaited(site, group.done))
        group.waiting.push_back(site.agent);
      else
        offline_.push_back(&site);
    }
    for (const UpgradeSite* site : offline_)
      if (!sender_.is_under_way(*site)) by_processor[processor_of(*site)].earlier.goes_on = true;
    // Sites that this command has not chosen count too.
    for (const auto& [processor, release] : releases_)
      for (const auto& [agent, site] : log_.sites())
        if (has_taken(site, *release)) {
          by_processor[processor].earlier.agents.push_back(agent);
          if (plan_.skips_failed) ++by_processor[processor].earlier.forgiven;
          if (site.upgrade) had_orders_.insert(agent);
        }
    for (const auto& [processor, count] : plan_.turns.failed_offline) by_processor[processor].failed.offline = count;
    for (auto& [processor, group] : by_processor)
      waves_.add(processor, {std::move(group.waiting), group.done, !allow_idle_, group.failed}, group.earlier);
  }

  // A site is offline for a moment when its trial ends. And while no site runs the version, one that has gone offline
  // with it may be its first victim.
  bool must_be_awaited(const UpgradeSite& site, const Waves::Done& done) const {
    if (!sender_.is_under_way(site)) return false;
    const KnownSite& known = log_.site(site.agent);
    const fleet::UpgradeStatus& status = known.record->report.upgrade;
    if (status.version != site.archive->release.version.number) return false;
    return status.state == fleet::UpgradeState::trial || (done.sites == 0 && status.serial == known.upgrade->serial);
  }

  Status withdraw(std::vector<std::string> agents) {
    std::erase_if(agents, [this](const std::string& agent) { return !has_open_upgrade(log_.site(agent)); });
    TRY(withdraw_orders(sender_.cluster, fleet::Kind::upgrade, agents));
    if (!agents.empty()) tally_.say(fmt::format("withdrew {}", plural(std::ssize(agents), "open order")));
    return log_.read_on();
  }

  Status run_waves() {
    const auto left = [this](const std::string& agent) -> std::optional<SiteOutcome> {
      const auto release = releases_.find(log_.site(agent).record->report.upgrade.processor);
      return release == releases_.end() ? SiteOutcome{"replaced"} : left_release(log_.site(agent), *release->second);
    };
    WaveCheck check({sender_.trial, sender_.timeout, true, !allow_idle_}, check_ports(sender_.cluster, log_, left));
    WavePorts ports = wave_ports(sender_, by_agent_, check);
    ports.is_called_off = [this] { return has_lost_order(); };
    const auto stop = TAKE(waves_.run(ports, tally_));
    TRY(recall_sites_without_room(stop.has_value()));
    return stop ? hold_back(*stop) : serve_offline();
  }

  // Somebody may withdraw the version while this command watches the sites that have applied it.
  bool has_lost_order() const {
    return std::ranges::any_of(log_.sites(), [this](const auto& each) {
      const auto& [agent, site] = each;
      if (!site.record || site.upgrade) return false;
      const auto planned = by_agent_.find(agent);
      return had_orders_.contains(agent) ||
             (planned != by_agent_.end() && has_taken(site, planned->second->archive->release));
    });
  }

  // They would install the version whenever they get room, with nobody watching.
  Status recall_sites_without_room(bool has_stopped) {
    std::vector<std::string> agents;
    Outcomes outcomes;
    for (const UpgradeSite& site : plan_.sites) {
      if (!sender_.is_under_way(site) || (!has_stopped && (allow_idle_ || waves_.is_proven(processor_of(site)))))
        continue;
      const fleet::UpgradeStatus& status = log_.site(site.agent).record->report.upgrade;
      if (!lacks_room(status)) continue;
      agents.push_back(site.agent);
      outcomes[site.agent] = {"skipped", status.reason};
    }
    tally_.add("without room", outcomes);
    return withdraw(std::move(agents));
  }

  Status hold_back(const WaveStop& stop) {
    const bool has_failed = stop.cause == WaveStop::Cause::failures;
    tally_.say(stop_text(stop));
    Outcomes held;
    for (const std::string& agent : waves_.waiting()) held[agent] = {"not sent"};
    for (const UpgradeSite* site : offline_) held[site->agent] = {"not sent"};
    for (auto& [agent, outcome] : held)
      if (!has_failed && sender_.is_under_way(*by_agent_.at(agent))) outcome = {"queued"};
    tally_.add("the rest", held);
    if (!has_failed) return Ok{};
    // Another command may have ordered the corrected version meanwhile, and those orders stay.
    std::vector<std::string> own;
    for (const UpgradeSite& site : plan_.sites)
      if (has_open_upgrade(log_.site(site.agent), site.archive->release)) own.push_back(site.agent);
    return withdraw(std::move(own));
  }

  Status serve_offline() {
    Sites queued;
    Outcomes outcomes;
    for (const UpgradeSite* site : offline_) {
      const bool trusted = allow_idle_ || waves_.is_proven(processor_of(*site)) || sender_.is_under_way(*site);
      if (trusted) queued.push_back(site);
      outcomes[site->agent] =
          trusted ? SiteOutcome{"queued"}
                  : SiteOutcome{"not sent",
                                "no chosen site with its processor has delivered an event during a trial of this "
                                "version; --allow-idle sends it"};
    }
    TRY(sender_.send(queued));
    tally_.add("offline", outcomes);
    return Ok{};
  }

  const UpgradePlan& plan_;
  const UpgradeSender& sender_;
  SiteLog& log_;
  const bool allow_idle_;
  RolloutTally& tally_;
  std::map<std::string, const UpgradeSite*> by_agent_;
  std::map<std::string, const fleet::Release*> releases_;  // by processor
  std::set<std::string> had_orders_;  // the sites of earlier commands whose orders stood at the start
  Sites offline_;
  WaveRunner waves_;
};

}  // namespace

Status roll_out_upgrade(const UpgradePlan& plan, const UpgradeSender& sender, bool allow_idle, RolloutTally& tally) {
  return UpgradeRollout(plan, sender, allow_idle, tally).run();
}

}  // namespace edgelog::ops::cli
