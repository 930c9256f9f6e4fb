#include "cli/fleet/wave_runner.h"

#include <fmt/core.h>

#include "common/config/quantity.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

struct WaveCounts {
  Waves::Done applied;
  std::size_t failed = 0, unfinished = 0, called_off = 0, aside = 0;

  // What another command has done to a site says nothing about the bundle or version.
  void add(const SiteOutcome& outcome) {
    if (outcome.state == "applied")
      applied.add(outcome.messages);
    else if (outcome.stands_aside)
      ++aside;
    else if (outcome.state == "under way")
      ++unfinished;
    else if (outcome.state == "called off")
      ++called_off;
    else if (outcome.state != "forgotten")
      ++failed;
  }
};

std::optional<WaveStop> finish_group(const std::string& group, Waves& waves, const WaveCounts& counts) {
  using Cause = WaveStop::Cause;
  waves.replace(counts.aside);
  std::string why = waves.finish(counts.applied, counts.failed);
  if (waves.has_failed()) return WaveStop{Cause::failures, group, std::move(why)};
  if (counts.called_off > 0) return WaveStop{Cause::called_off, group};
  if (counts.unfinished > counts.applied.sites && !waves.waiting().empty()) return WaveStop{Cause::unfinished, group};
  if (!why.empty() && counts.aside == 0) return WaveStop{Cause::idle, group, std::move(why)};
  return std::nullopt;
}

}  // namespace

void WaveRunner::add(const std::string& group, Waves waves, EarlierSites earlier) {
  earlier_[group] = std::move(earlier);
  for (const std::string& agent : waves.waiting()) group_of_[agent] = group;
  groups_.emplace(group, std::move(waves));
}

Result<std::optional<WaveStop>> WaveRunner::run(const WavePorts& ports, RolloutTally& tally) {
  for (int number = 1;; ++number) {
    if (auto stop = check_earlier(ports, tally); !stop || *stop) return stop;
    std::vector<std::string> wave;
    for (auto& [group, waves] : groups_)
      for (std::string& agent : waves.next()) wave.push_back(std::move(agent));
    if (wave.empty()) return std::optional<WaveStop>();
    const std::string title = fmt::format("wave {}", number);
    TRY(ports.send(wave));
    tell(fmt::format("{}: sent to {}, for a trial of {}", title,
                     wave.size() == 1 ? wave.front() : plural(std::ssize(wave), "site"),
                     config::write_duration(ports.trial)));
    auto outcomes = TAKE(ports.await(wave, title));
    std::optional<WaveStop> stop = finish(outcomes);
    // After failures the open orders are withdrawn, so their sites do not go on.
    if (stop && stop->cause == WaveStop::Cause::failures)
      for (auto& [agent, outcome] : outcomes)
        if (outcome.state == "under way") outcome = {"stopped"};
    tally.add(title, outcomes);
    if (stop) return stop;
  }
}

Result<std::optional<WaveStop>> WaveRunner::check_earlier(const WavePorts& ports, RolloutTally& tally) {
  EarlierGroups due;
  for (const auto& [group, sites] : earlier_) {
    const bool goes_on = sites.goes_on || !groups_.at(group).waiting().empty();
    if (!sites.agents.empty() && (goes_on || unchecked_.contains(group)))
      due[group] = {sites.agents, goes_on, sites.forgiven, is_proven(group)};
  }
  unchecked_.clear();
  std::optional<WaveStop> stop;
  if (due.empty()) return stop;
  const auto healths = TAKE(ports.check(due));
  for (const auto& [group, health] : healths) {
    Outcomes shown = health.unhealthy;
    if (are_too_many_failures(shown.size(), health.counted)) {
      stop = {WaveStop::Cause::failures, group, "more than 5 % of the sites that have taken it are not healthy"};
    } else {
      if (health.is_idle && !stop) stop = {WaveStop::Cause::quiet, group};
      // The check has not waited for the few others to return.
      std::erase_if(shown, [](const auto& one) { return one.second.state != "reverted"; });
    }
    tally.add("earlier waves", shown);
  }
  if (!stop && ports.is_called_off()) stop = {WaveStop::Cause::called_off, due.begin()->first};
  return stop;
}

std::optional<WaveStop> WaveRunner::finish(const Outcomes& outcomes) {
  std::map<std::string, WaveCounts> by_group;
  for (const auto& [agent, outcome] : outcomes) {
    const std::string& group = group_of_.at(agent);
    by_group[group].add(outcome);
    if (outcome.state == "applied") earlier_[group].agents.push_back(agent);
    unchecked_.insert(group);
  }
  std::optional<WaveStop> gravest;
  for (const auto& [group, counts] : by_group)
    if (auto stop = finish_group(group, groups_.at(group), counts); stop && (!gravest || stop->cause > gravest->cause))
      gravest = std::move(stop);
  return gravest;
}

std::vector<std::string> WaveRunner::waiting() const {
  std::vector<std::string> agents;
  for (const auto& [group, waves] : groups_)
    agents.insert(agents.end(), waves.waiting().begin(), waves.waiting().end());
  return agents;
}

}  // namespace edgelog::ops::cli
