#pragma once
// The loop of `fleet apply` and `fleet upgrade`. Each bundle or processor is a group with waves of its own. The groups
// go side by side, and the first that stops ends all.
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/fleet/tally.h"
#include "cli/fleet/wave_check.h"
#include "cli/fleet/waves.h"

namespace edgelog::ops::cli {

struct WaveStop {
  // In rising order of weight. `idle`: no trial had an event. `quiet`: none has come since.
  enum class Cause : std::uint8_t { idle, quiet, unfinished, called_off, failures };
  Cause cause;
  std::string group;
  std::string why = {};  // for `idle` and `failures`, in the words of Waves::finish
};

struct WavePorts {
  using Agents = std::vector<std::string>;
  std::function<Status(const Agents&)> send;
  // Has an outcome for each agent.
  std::function<Result<Outcomes>(const Agents&, const std::string& title)> await;
  Duration trial;
  std::function<Result<GroupHealths>(const EarlierGroups&)> check;
  std::function<bool()> is_called_off = [] { return false; };  // by another command, during a check
};

// The ports refer to all arguments.
template <class Sender, class Site>
WavePorts wave_ports(const Sender& sender, const std::map<std::string, const Site*>& by_agent, WaveCheck& check) {
  const auto sites_of = [&by_agent](const WavePorts::Agents& agents) {
    std::vector<const Site*> sites;
    sites.reserve(agents.size());
    for (const std::string& agent : agents) sites.push_back(by_agent.at(agent));
    return sites;
  };
  return {[&sender, sites_of](const WavePorts::Agents& agents) { return sender.send(sites_of(agents)); },
          [&sender, sites_of](const WavePorts::Agents& agents, const std::string& title) {
            return sender.await(sites_of(agents), title);
          },
          sender.trial, [&check](const EarlierGroups& groups) { return check.run(groups); }};
}

class WaveRunner {
 public:
  // `earlier`: the sites of former commands that must be healthy, and whether offline sites follow the waves.
  void add(const std::string& group, Waves waves, EarlierSites earlier = {});
  // Gives `tally` the outcome of each site that had its turn. Returns nothing if all had theirs, and none stopped it.
  Result<std::optional<WaveStop>> run(const WavePorts& ports, RolloutTally& tally);

  bool is_proven(const std::string& group) const { return groups_.at(group).is_proven(); }
  // The sites that have had no turn.
  std::vector<std::string> waiting() const;

 private:
  std::optional<WaveStop> finish(const Outcomes& outcomes);
  Result<std::optional<WaveStop>> check_earlier(const WavePorts& ports, RolloutTally& tally);

  EarlierGroups earlier_;
  std::set<std::string> unchecked_;  // the groups that have had a wave since their last check
  std::map<std::string, Waves> groups_;
  std::map<std::string, std::string> group_of_;  // by agent
};

}  // namespace edgelog::ops::cli
