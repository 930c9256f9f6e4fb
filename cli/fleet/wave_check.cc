#include "cli/fleet/wave_check.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <memory>

#include "cli/fleet/waves.h"
#include "common/fleet/roll_call.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

// Asks the watched sites for heartbeats, in turns if they are many.
class RollCall {
 public:
  void add(const std::string& agent) {
    if (known_.insert(agent).second) turns_.push_back(agent);
  }

  Status write_if_due(Cluster& cluster) {
    if (turns_.empty() || io::boottime_now() < due_) return Ok{};
    due_ = io::boottime_now() + seconds(10);  // A site answers no more often.
    std::string names;
    for (std::size_t i = 0; i < std::min(turns_.size(), fleet::roll_call_agents_max); ++i) {
      names += turns_.emplace_back(turns_.front()) + '\n';
      turns_.pop_front();
    }
    TableWriter table(cluster, std::string(fleet::sites_topic));
    table.put(std::string(fleet::roll_call_key), names);
    return table.flush();
  }

 private:
  std::set<std::string> known_;
  std::deque<std::string> turns_;
  Instant due_{};
};

}  // namespace

WaveCheck::Readiness WaveCheck::observe(Instant now, const std::string& group, const EarlierSites& sites,
                                        GroupHealth& health) {
  using State = SiteHealth::State;
  const bool is_watched = rules_.watches && sites.goes_on && !watched_.contains(group);
  health = {.is_idle = rules_.needs_events && sites.goes_on && sites.is_proven};
  std::size_t failed = 0, seen = 0;
  for (const std::string& agent : sites.agents) {
    HealthHistory& history = histories_.try_emplace(agent, rules_.trial, is_watched).first->second;
    SiteHealth one = history.observe(now, ports_.signs(agent));
    const bool is_forgiven = seen++ < sites.forgiven && one.state != State::healthy;
    if (is_forgiven || one.state == State::excused) continue;
    ++health.counted;
    if (one.stores) health.is_idle = false;
    if (one.state == State::failed) ++failed;
    if (one.state != State::healthy) health.unhealthy[agent] = std::move(one.outcome);
  }
  if (are_too_many_failures(failed, health.counted)) return Readiness::bad;
  return health.is_idle || are_too_many_failures(health.unhealthy.size(), health.counted) ? Readiness::open
                                                                                          : Readiness::good;
}

Result<GroupHealths> WaveCheck::run(const EarlierGroups& groups) {
  GroupHealths healths;
  for (Instant give_up = never;;) {
    const auto now = TAKE(ports_.refresh());
    give_up = std::min(give_up, now + rules_.trial + rules_.timeout);
    Readiness worst = Readiness::good;
    for (const auto& [group, sites] : groups) worst = std::max(worst, observe(now, group, sites, healths[group]));
    if (worst != Readiness::open || now >= give_up) break;
    show_progress(fmt::format("Watching {} of earlier waves, for at most {}", plural(std::ssize(histories_), "site"),
                              duration_text(to_millis(give_up - now))));
  }
  for (const auto& [group, sites] : groups)
    if (sites.is_proven) watched_.insert(group);
  for (auto& [agent, history] : histories_) history.end_check();
  return healths;
}

WaveCheck::Ports check_ports(Cluster& cluster, SiteLog& log, LeftRollout left) {
  const auto calls = std::make_shared<RollCall>();
  return {[&cluster, &log, calls]() -> Result<Instant> {
            TRY(calls->write_if_due(cluster));
            cluster.pause(milliseconds(500));
            // Old figures prove no health, so a broker that restarts is awaited.
            TRY(cluster.retrying([&log] { return log.refresh_online(); }));
            TRY(log.read_on());
            return io::boottime_now();
          },
          [&log, calls, has_left = std::move(left)](const std::string& agent) {
            calls->add(agent);
            SiteSigns signs = signs_of(log.site(agent), find_named(log.snapshot().agents, agent));
            signs.left = log.site(agent).record ? has_left(agent) : SiteOutcome{"forgotten"};
            return signs;
          }};
}

}  // namespace edgelog::ops::cli
