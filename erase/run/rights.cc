#include "erase/run/rights.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/import/undo_rights.h"
#include "erase/request/request.h"
#include "ops/kafka/write_denials.h"
#include "ops/model/format.h"
#include "ops/model/watched.h"

namespace edgelog::ops::erasing {
namespace {

Right request_denial() { return {Resource::topic, lake::erasures_topic, false, Operation::read, false}; }

Right request_hiding() { return {Resource::topic, lake::erasures_topic, false, Operation::describe, false}; }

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

// A consumer that subscribes by a pattern stops at a topic that it may see but not read. The console must see it, and
// so must a writer of all topics, or its imports would take the requests for absent.
bool needs_request_hiding(const Rights& rights) {
  const auto writes = [](const Right& right) { return allows_on_topic(right, Operation::write, lake::erasures_topic); };
  return needs_request_denial(rights) && std::ranges::none_of(rights, writes) &&
         !rights.contains({Resource::topic, "edgelog.", true, Operation::read});
}

void set_rule(UserChange& change, const Right& rule, bool is_needed) {
  change.removed.erase(rule);
  if (change.before.rights.contains(rule) != is_needed) (is_needed ? change.added : change.removed).insert(rule);
}

// An Allow for everybody would show the requests to all.
Rights rules_for_sinks(const Rights& rights, bool is_everybody) {
  const bool lacks = !is_everybody && may_run_sinks(rights) && !reaches_requests(rights, Operation::read);
  return lacks ? Rights{request_reading()} : Rights{};
}

using RulesFor = Rights (*)(const Rights&, bool);

Result<std::map<std::string, UserChange>> plan_rules(Cluster& cluster, RulesFor rules_for) {
  std::map<std::string, UserChange> changes;
  const auto is_controlled = TAKE(importing::has_access_control(cluster));
  if (!is_controlled) return changes;
  const auto users = TAKE(read_users(cluster));
  for (const auto& [name, user] : users)
    if (Rights missing = rules_for(user.rights, name == "*"); !missing.empty())
      changes[name] = {.before = user, .added = std::move(missing)};
  return changes;
}

Status add_rules(Cluster& cluster, RulesFor rules_for) {
  const auto changes = TAKE(plan_rules(cluster, rules_for));
  for (const auto& [name, change] : changes) {
    TRY(change_user(cluster, name, change));
    TRY(await_user(cluster, name, [&](const User& now) { return std::ranges::includes(now.rights, change.added); }));
  }
  return Ok{};
}

}  // namespace

bool is_request_denial(const Right& right) { return right == request_denial() || right == request_hiding(); }

void keep_requests_private(UserChange& change) {
  Rights after = change.before.rights;
  after.insert(change.added.begin(), change.added.end());
  for (const Right& right : change.removed) after.erase(right);
  set_rule(change, request_denial(), needs_request_denial(after));
  set_rule(change, request_hiding(), needs_request_hiding(after));
}

// A Deny for everybody would also stop the lakes.
Rights rules_for_erasures(const Rights& rights, bool is_everybody) {
  UserChange change{.before = User{{}, rights}, .added = importing::missing_undone_rights(rights)};
  change.added.merge(rules_for_sinks(rights, is_everybody));
  if (!is_everybody) keep_requests_private(change);
  return change.added;
}

Result<std::vector<std::string>> preview_logins(Cluster& cluster) {
  const auto changes = TAKE(plan_rules(cluster, rules_for_erasures));
  std::map<std::string, std::set<std::string>> logins;  // by what happens to them
  for (const auto& [name, change] : changes)
    for (const Right& right : change.added)
      logins[fmt::format("{} read {}", right.allowed ? "can then" : "can no longer", right.name)].insert(name);
  std::vector<std::string> lines;
  lines.reserve(logins.size());
  for (const auto& [what, names] : logins)
    lines.push_back(fmt::format("These logins {}: {}.", what, joined({names.begin(), names.end()})));
  return lines;
}

Status prepare_logins(Cluster& cluster) { return add_rules(cluster, rules_for_erasures); }

Status let_sinks_read_requests(Cluster& cluster) { return add_rules(cluster, rules_for_sinks); }

}  // namespace edgelog::ops::erasing
