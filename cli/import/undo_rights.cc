#include "cli/import/undo_rights.h"

#include <algorithm>

#include "common/wire/describe_acls.h"
#include "ops/kafka/undone.h"

namespace edgelog::ops::importing {
namespace {

bool reads_topics(const Right& right) {
  return right.allowed && right.resource == Resource::topic &&
         (right.operation == Operation::read || right.operation == Operation::all);
}

bool names_undone(const Right& right) {
  if (right.prefixed) return std::string_view(undone_topic).starts_with(right.name);
  return right.name == "*" || right.name == undone_topic;
}

}  // namespace

Result<bool> has_access_control(Cluster& cluster) {
  constexpr std::int8_t any = 1;  // KIP-140
  const wire::DescribeAclsRequest request{any, std::string(undone_topic), any, {}, {}, any, any};
  const auto response = TAKE(cluster.ask<wire::DescribeAclsResponse>(Cluster::any_node, request));
  return response.error_code != wire::ErrorCode::security_disabled;
}

Rights missing_undone_rights(const Rights& rights) {
  const auto from_host_of = [](const Right& right) {
    return Right{Resource::topic, undone_topic, false, Operation::read, true, right.host};
  };
  Rights missing;
  for (const Right& right : rights)
    if (reads_topics(right)) missing.insert(from_host_of(right));
  for (const Right& right : rights)
    if (reads_topics(right) && names_undone(right)) missing.erase(from_host_of(right));
  return missing;
}

Result<std::map<std::string, UserChange>> plan_undone_rights(Cluster& cluster) {
  std::map<std::string, UserChange> changes;
  const auto is_controlled = TAKE(has_access_control(cluster));
  if (!is_controlled) return changes;
  const auto users = TAKE(read_users(cluster));
  for (const auto& [name, user] : users)
    if (Rights missing = missing_undone_rights(user.rights); !missing.empty())
      changes[name] = {.before = user, .added = std::move(missing)};
  return changes;
}

Status grant_undone_rights(Cluster& cluster) {
  const auto changes = TAKE(plan_undone_rights(cluster));
  for (const auto& [name, change] : changes) {
    TRY(change_user(cluster, name, change));
    TRY(await_user(cluster, name, [](const User& now) { return missing_undone_rights(now.rights).empty(); }));
  }
  return Ok{};
}

}  // namespace edgelog::ops::importing
