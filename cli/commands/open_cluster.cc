#include "cli/commands/open_cluster.h"

#include <fmt/core.h>

#include <algorithm>

#include "ops/kafka/brokers.h"
#include "ops/kafka/trail.h"
#include "ops/kafka/users.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

constexpr const char* open_setting = "allow.everyone.if.no.acl.found";

// Apache Kafka tells whether its configuration has this setting, but hides the value.
Result<bool> may_be_open(Cluster& cluster) {
  Result<std::string> value = Error{Code::timeout, "no broker answers"};
  TRY(cluster.retrying([&]() -> Status {
    for (const auto& [node, address] : cluster.brokers()) {
      value = broker_state(cluster, node, open_setting);
      if (value || value.error().code != Code::timeout) return Ok{};
    }
    return value.error();
  }));
  if (value) return *value != "false";
  if (value.error().code == Code::unsupported) return false;
  const auto is_our_broker = brokers_protect_trail(cluster);  // It has no such setting, and tells no planner so.
  return !is_our_broker || !*is_our_broker;
}

bool covers_resource(const Right& wide, const Right& right) {
  if (wide.resource != right.resource) return false;
  if (wide.prefixed) return right.name.starts_with(wide.name);
  return wide.name == "*" || (!right.prefixed && wide.name == right.name);
}

bool is_edgelogs_own(const Right& right) {
  return right.name.starts_with("edgelog.") || right.name.starts_with("edgelog-");
}

}  // namespace

Result<std::string> risk_of_first_acls(Cluster& cluster, const Rights& wanted) {
  const auto is_open = TAKE(may_be_open(cluster));
  if (!is_open) return std::string();
  const auto users = TAKE(read_users(cluster));
  Rights existing;
  for (const auto& [name, user] : users) existing.insert(user.rights.begin(), user.rights.end());
  std::set<std::string> closed;
  for (const Right& right : wanted)
    if (!is_edgelogs_own(right) &&
        std::ranges::none_of(existing, [&](const Right& other) { return covers_resource(other, right); }))
      closed.insert(resource_text(right.resource) + ' ' + right.pattern());
  if (closed.empty()) return std::string();
  return fmt::format(
      "This cluster may have {}=true; its brokers do not show that value. These would get their first "
      "ACL, which then LOCKS OUT every application that has none for them: {}. Give those applications "
      "their ACLs first, or name only topics that they do not use.",
      open_setting, joined({closed.begin(), closed.end()}));
}

}  // namespace edgelog::ops::cli
