// Declares the service of each login that has that role, as `edgelog group set` does, so that a dead one is a fault.
#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/plan.h"
#include "ops/kafka/workers.h"
#include "ops/model/format.h"

namespace edgelog::ops::applying {
namespace {

bool is_whole_name(const std::string& pattern) { return !pattern.ends_with('*'); }

// The patterns of their outputs, by group. A service's group has its login's name, unless `groups` names it.
ServiceOutputs services_of(const Logins& logins) {
  ServiceOutputs services;
  for (const auto& [name, login] : logins) {
    const Grant& grant = login.grant;
    if (std::ranges::count(grant.roles, "service") == 0) continue;
    for (const std::string& group : grant.groups.empty() ? std::vector{name} : grant.groups)
      if (is_whole_name(group))
        services[group].insert(services[group].end(), grant.outputs.begin(), grant.outputs.end());
  }
  return services;
}

// Only a person can say which topics of a pattern the service writes.
std::vector<std::string> outputs_to_declare(const std::vector<std::string>& patterns,
                                            const std::vector<std::string>& declared) {
  std::set<std::string> topics;
  for (const std::string& pattern : patterns) {
    if (is_whole_name(pattern)) topics.insert(pattern);
    for (const std::string& topic : declared)
      if (matches_pattern(pattern, topic)) topics.insert(topic);
  }
  std::vector<std::string> outputs(topics.begin(), topics.end());
  outputs.resize(std::min(outputs.size(), service_outputs_max));
  return outputs;
}

std::function<Status()> declaration(Cluster& cluster, const std::string& group, std::optional<std::string> value) {
  return [&cluster, group, value = std::move(value)] { return put_worker_record(cluster, service_key(group), value); };
}

}  // namespace

Status plan_services(const Planning& planning, const Logins& before, Plan& plan) {
  const ServiceOutputs wanted = services_of(planning.folder.logins), made = services_of(before);
  if (wanted.empty() && made.empty()) return Ok{};
  Cluster& cluster = planning.installation.cluster;
  auto workers = TAKE(read_workers(cluster));
  for (const auto& [group, patterns] : made)
    if (!wanted.contains(group) && workers.services.contains(group))
      plan.changes.push_back({.mark = '-',
                              .text = "service " + group,
                              .make = declaration(cluster, group, std::nullopt),
                              .loss = "ends the alert for when it stops"});
  for (const auto& [group, patterns] : wanted) {
    const bool is_declared = workers.services.contains(group);
    const std::vector<std::string> outputs = outputs_to_declare(patterns, workers.services[group]);
    if (is_declared && outputs == workers.services[group]) continue;
    plan.changes.push_back({is_declared ? '~' : '+',
                            fmt::format("service {}: its consumer group must run{}{}", group,
                                        outputs.empty() ? "" : ", and writes ", some_of(outputs)),
                            declaration(cluster, group, encode_outputs(outputs))});
  }
  return Ok{};
}

}  // namespace edgelog::ops::applying
