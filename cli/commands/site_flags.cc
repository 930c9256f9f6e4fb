#include "cli/commands/site_flags.h"

#include <fmt/core.h>

#include <set>

#include "common/config/quantity.h"

namespace edgelog::ops::cli {

Result<Duration> duration_flag(const Call& call, const std::string& flag, const std::string& fallback) {
  const auto value = config::parse_duration(call.text(flag, fallback));
  if (value && *value >= seconds(1) && *value <= seconds(86'400)) return *value;
  return Error{Code::invalid, fmt::format("--{}: expected 1s to 1d, got \"{}\"", flag, call.text(flag))};
}

Status check_labels(const std::vector<std::string>& wanted, const std::vector<Agent>& agents) {
  std::set<std::string> names;
  for (const Agent& agent : agents)
    if (agent.labels)
      for (const auto& [name, value] : *agent.labels) names.insert(name);
  for (const std::string& one : wanted)
    if (const std::string name = one.substr(0, one.find('=')); !names.contains(name))
      return Error{Code::invalid, fmt::format("--label: no site has a label \"{}\"; {}", name,
                                              names.empty() ? "`edgelog fleet apply` takes them from sites.csv"
                                                            : "there are " + joined({names.begin(), names.end()}))};
  return Ok{};
}

}  // namespace edgelog::ops::cli
