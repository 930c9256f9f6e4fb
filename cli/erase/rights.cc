#include "cli/erase/rights.h"

#include <algorithm>

#include "cli/erase/sinks.h"
#include "cli/import/undo_rights.h"
#include "lake/requests/request.h"
#include "ops/model/watched.h"

namespace edgelog::ops::erasing {
namespace {

Right request_denial() { return {Resource::topic, lake::erasures_topic, false, Operation::read, false}; }

bool reaches_requests(const Rights& rights, Operation operation) {
  const std::string_view topic = lake::erasures_topic;
  return std::ranges::any_of(rights, [&](const Right& right) {
    return right.resource == Resource::topic && right.allowed &&
           (right.operation == operation || right.operation == Operation::all) &&
           (right.prefixed ? topic.starts_with(right.name) : right.name == "*" || right.name == topic);
  });
}

// A right that names the topic was given on purpose.
bool needs_request_denial(const Rights& rights) {
  return reaches_requests(rights, Operation::read) && !reaches_requests(rights, Operation::write) &&
         !rights.contains({Resource::topic, lake::erasures_topic, false, Operation::read}) &&
         !rights.contains({Resource::topic, watch_topic, false, Operation::write}) && !is_administrator(rights) &&
         !is_sink_login(rights);
}

}  // namespace

bool is_request_denial(const Right& right) { return right == request_denial(); }

void keep_requests_private(UserChange& change) {
  Rights after = change.before.rights;
  after.insert(change.added.begin(), change.added.end());
  for (const Right& right : change.removed) after.erase(right);
  const bool has = change.before.rights.contains(request_denial()), needs = needs_request_denial(after);
  change.removed.erase(request_denial());
  if (has != needs) (needs ? change.added : change.removed).insert(request_denial());
}

// A Deny for everybody would also stop the lakes.
Status prepare_logins(Cluster& cluster) {
  const auto is_controlled = importing::has_access_control(cluster);
  TRY(is_controlled);
  if (!*is_controlled) return Ok{};
  TRY(importing::grant_undone_rights(cluster));
  TRY(let_sinks_read_requests(cluster));
  const auto users = read_users(cluster);
  TRY(users);
  for (const auto& [name, user] : *users) {
    UserChange change{.before = user};
    keep_requests_private(change);
    if (name == "*" || change.added.empty()) continue;
    TRY(change_user(cluster, name, change));
    TRY(await_user(cluster, name, [](const User& now) { return now.rights.contains(request_denial()); }));
  }
  return Ok{};
}

}  // namespace edgelog::ops::erasing
