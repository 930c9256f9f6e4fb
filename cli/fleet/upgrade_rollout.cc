#include "cli/fleet/upgrade_rollout.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/adapters/terminal.h"
#include "cli/fleet/upgrade_rules.h"
#include "cli/fleet/waves.h"
#include "cli/model/format.h"
#include "common/config/quantity.h"

namespace edgelog::cli {
namespace {

bool is_pending(const SiteOutcome& outcome) { return outcome.state == "under way"; }

void count_success(Waves::Done& done, const SiteOutcome& outcome) {
  ++done.sites;
  done.messages += std::clamp<std::int64_t>(outcome.messages, 0, 1);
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
    TRY(withdraw(plan_.called_off));
    TRY(run_waves());
    TRY(log_.read_on());
    for (const fleet::StoredDownload& entry : unused_downloads(log_.downloads(), log_.sites(), io::wall_now()))
      if (!is_planned(entry)) TRY(store.remove(entry));
    return Ok{};
  }

 private:
  using Sites = std::vector<const UpgradeSite*>;
  struct Stop {
    std::string why;
    bool failed = false;
  };

  static const std::string& processor_of(const UpgradeSite& site) { return site.archive->release.processor; }

  bool is_planned(const fleet::StoredDownload& entry) const {
    return std::ranges::any_of(plan_.downloads,
                               [&](const PreparedDownload& one) { return one.entry.download == entry.download; });
  }

  void sort_out() {
    std::map<std::string, Waves::Done> done;
    std::map<std::string, std::vector<std::string>> waiting;
    for (const auto& [agent, outcome] : plan_.settled)
      if (const auto& record = log_.site(agent).record; record && outcome.state == "unchanged")
        count_success(done[record->report.upgrade.processor], outcome);
    for (const UpgradeSite& site : plan_.sites) {
      by_agent_[site.agent] = &site;
      std::vector<std::string>& online = waiting[processor_of(site)];
      // A site is offline for a moment when its trial ends.
      if (log_.is_online(site.agent) || is_on_trial(site))
        online.push_back(site.agent);
      else
        offline_.push_back(&site);
    }
    for (auto& [processor, agents] : waiting)
      waves_.try_emplace(processor, std::move(agents), done[processor], !allow_idle_);
  }

  bool is_on_trial(const UpgradeSite& site) const {
    const KnownSite& known = log_.site(site.agent);
    return sender_.is_under_way(site) && known.record->report.upgrade.state == fleet::UpgradeState::trial;
  }

  Status withdraw(const std::vector<std::string>& agents) {
    const auto count = sender_.withdraw(agents);
    TRY(count);
    if (*count > 0)
      tally_.say(fmt::format("withdrew {}; a site that has its whole download goes on", plural(*count, "open order")));
    return log_.read_on();
  }

  // The processors go side by side, and the first that fails stops all.
  Status run_waves() {
    for (int number = 1;; ++number) {
      Sites wave;
      for (auto& [processor, waves] : waves_)
        for (const std::string& agent : waves.next()) wave.push_back(by_agent_.at(agent));
      if (wave.empty()) return serve_offline();
      const std::string title = fmt::format("wave {}", number);
      TRY(sender_.send(wave));
      tell(fmt::format("{}: sent to {}, for a trial of {}", title,
                       wave.size() == 1 ? wave.front()->agent : plural(std::ssize(wave), "site"),
                       config::write_duration(sender_.trial)));
      auto outcomes = sender_.await(wave, title);
      TRY(outcomes);
      const Stop stop = judge(*outcomes);
      // What is withdrawn below must not be told as under way.
      for (auto& [agent, outcome] : *outcomes)
        if (stop.failed && is_pending(outcome)) outcome = {"stopped"};
      tally_.add(title, *outcomes);
      if (!stop.why.empty()) return hold_back(stop);
    }
  }

  Stop judge(const Outcomes& outcomes) {
    struct Counts {
      Waves::Done applied;
      std::size_t failed = 0, pending = 0;
    };
    std::map<std::string, Counts> by_processor;
    for (const auto& [agent, outcome] : outcomes) {
      Counts& counts = by_processor[processor_of(*by_agent_.at(agent))];
      if (outcome.state == "applied")
        count_success(counts.applied, outcome);
      else
        ++(is_pending(outcome) ? counts.pending : counts.failed);
    }
    Stop stop;
    for (const auto& [processor, counts] : by_processor) {
      Waves& waves = waves_.at(processor);
      const std::string why = waves.finish(counts.applied, counts.failed);
      if (waves.has_failed()) return {fmt::format("stopped at {}: {}", processor, why), true};
      if (counts.pending > counts.applied.sites && !waves.waiting().empty())
        stop.why = fmt::format("paused at {}: most of the wave has not ended; repeat the command to go on", processor);
      else if (!why.empty())
        stop.why = fmt::format(
            "paused at {}: no site has delivered an event during its trial; repeat the command to try the next site, "
            "or add --allow-idle",
            processor);
    }
    return stop;
  }

  Status hold_back(const Stop& stop) {
    tally_.say(stop.why);
    Outcomes held;
    for (const auto& [processor, waves] : waves_)
      for (const std::string& agent : waves.waiting()) held[agent] = {"not sent"};
    for (const UpgradeSite* site : offline_) held[site->agent] = {"not sent"};
    for (auto& [agent, outcome] : held)
      if (!stop.failed && sender_.is_under_way(*by_agent_.at(agent))) outcome = {"queued"};
    tally_.add("the rest", held);
    if (!stop.failed) return Ok{};
    std::vector<std::string> all;
    all.reserve(plan_.sites.size());
    for (const UpgradeSite& site : plan_.sites) all.push_back(site.agent);
    return withdraw(all);
  }

  Status serve_offline() {
    Sites queued;
    Outcomes outcomes;
    for (const UpgradeSite* site : offline_) {
      const bool trusted = allow_idle_ || waves_.at(processor_of(*site)).is_proven() || sender_.is_under_way(*site);
      if (trusted) queued.push_back(site);
      outcomes[site->agent] =
          trusted ? SiteOutcome{"queued"}
                  : SiteOutcome{"not sent",
                                "no site with its processor has delivered an event during a trial of this "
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
  Sites offline_;
  std::map<std::string, Waves> waves_;  // by processor
};

}  // namespace

Status roll_out_upgrade(const UpgradePlan& plan, const UpgradeSender& sender, bool allow_idle, RolloutTally& tally) {
  return UpgradeRollout(plan, sender, allow_idle, tally).run();
}

}  // namespace edgelog::cli
