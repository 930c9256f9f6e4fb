#include "cli/erase/rights.h"

#include <algorithm>

#include "cli/import/undo_rights.h"
#include "lake/requests/request.h"
#include "ops/kafka/write_denials.h"
#include "ops/model/watched.h"

namespace edgelog::ops::erasing {
namespace {

Right request_denial() { return {Resource::topic, lake::erasures_topic, false, Operation::read, false}; }

bool reaches_requests(const Rights& rights, Operation operation) {
  if (operation == Operation::write &&
      rights.contains({Resource::topic, lake::erasures_topic, false, operation, false}))
    return false;
  return std::ranges::any_of(
      rights, [&](const Right& right) { return allows_on_topic(right, operation, lake::erasures_topic); });
}

Right request_reading() { return {Resource::topic, lake::erasures_topic, false, Operation::read}; }

// The role `source` includes all that `sink` had before version 0.10, so such a login may run sinks too.
bool may_run_sinks(const Rights& rights) {
  return rights.contains({Resource::topic, "edgelog.connect.dead-letters", false, Operation::write}) &&
         std::ranges::any_of(rights, [](const Right& right) {
           return right.allowed && right.resource == Resource::topic && right.operation == Operation::read;
         });
}

// A right that names the topic was given on purpose.
bool needs_request_denial(const Rights& rights) {
  return reaches_requests(rights, Operation::read) && !reaches_requests(rights, Operation::write) &&
         !rights.contains(request_reading()) &&
         !rights.contains({Resource::topic, watch_topic, false, Operation::write}) && !is_administrator(rights) &&
         !may_run_sinks(rights);
}

// An Allow for everybody would show the requests to all.
Rights rules_for_sinks(const Rights& rights, bool is_everybody) {
  const bool lacks = !is_everybody && may_run_sinks(rights) && !reaches_requests(rights, Operation::read);
  return lacks ? Rights{request_reading()} : Rights{};
}

Status add_rules(Cluster& cluster, Rights (*rules_for)(const Rights&, bool)) {
  const auto is_controlled = TAKE(importing::has_access_control(cluster));
  if (!is_controlled) return Ok{};
  const auto users = TAKE(read_users(cluster));
  for (const auto& [name, user] : users) {
    const UserChange change{.before = user, .added = rules_for(user.rights, name == "*")};
    if (change.added.empty()) continue;
    TRY(change_user(cluster, name, change));
    TRY(await_user(cluster, name, [&](const User& now) { return std::ranges::includes(now.rights, change.added); }));
  }
  return Ok{};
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
Rights rules_for_erasures(const Rights& rights, bool is_everybody) {
  UserChange change{.before = User{{}, rights}, .added = importing::missing_undone_rights(rights)};
  change.added.merge(rules_for_sinks(rights, is_everybody));
  if (!is_everybody) keep_requests_private(change);
  return change.added;
}

Status prepare_logins(Cluster& cluster) { return add_rules(cluster, rules_for_erasures); }

Status let_sinks_read_requests(Cluster& cluster) { return add_rules(cluster, rules_for_sinks); }

}  // namespace edgelog::ops::erasing
