#include "cli/fleet/wave_runner.h"

#include <fmt/core.h>

#include "common/config/quantity.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

struct WaveCounts {
  Waves::Done applied;
  std::size_t failed = 0, unfinished = 0, called_off = 0;

  // What another command has done to a site says nothing about the bundle or version.
  void add(const SiteOutcome& outcome) {
    if (outcome.state == "applied")
      applied.add(outcome.messages);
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
  std::string why = waves.finish(counts.applied, counts.failed);
  if (waves.has_failed()) return WaveStop{Cause::failures, group, std::move(why)};
  if (counts.called_off > 0) return WaveStop{Cause::called_off, group};
  if (counts.unfinished > counts.applied.sites && !waves.waiting().empty()) return WaveStop{Cause::unfinished, group};
  if (!why.empty()) return WaveStop{Cause::idle, group, std::move(why)};
  return std::nullopt;
}

}  // namespace

void WaveRunner::add(const std::string& group, Waves waves) {
  for (const std::string& agent : waves.waiting()) group_of_[agent] = group;
  groups_.emplace(group, std::move(waves));
}

Result<std::optional<WaveStop>> WaveRunner::run(const WavePorts& ports, RolloutTally& tally) {
  for (int number = 1;; ++number) {
    std::vector<std::string> wave;
    for (auto& [group, waves] : groups_)
      for (std::string& agent : waves.next()) wave.push_back(std::move(agent));
    if (wave.empty()) return std::optional<WaveStop>();
    const std::string title = fmt::format("wave {}", number);
    TRY(ports.send(wave));
    tell(fmt::format("{}: sent to {}, for a trial of {}", title,
                     wave.size() == 1 ? wave.front() : plural(std::ssize(wave), "site"),
                     config::write_duration(ports.trial)));
    auto outcomes = ports.await(wave, title);
    TRY(outcomes);
    std::optional<WaveStop> stop = finish(*outcomes);
    // After failures the open orders are withdrawn, so their sites do not go on.
    if (stop && stop->cause == WaveStop::Cause::failures)
      for (auto& [agent, outcome] : *outcomes)
        if (outcome.state == "under way") outcome = {"stopped"};
    tally.add(title, *outcomes);
    if (stop) return stop;
  }
}

std::optional<WaveStop> WaveRunner::finish(const Outcomes& outcomes) {
  std::map<std::string, WaveCounts> by_group;
  for (const auto& [agent, outcome] : outcomes) by_group[group_of_.at(agent)].add(outcome);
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
