#include "cli/commands/wildcard_rights.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/commands/revoked.h"
#include "cli/import/undo_rights.h"
#include "ops/kafka/command_rights.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/trail.h"
#include "ops/kafka/write_denials.h"

namespace edgelog::ops::cli {
namespace {

// A name or prefix that begins with "edgelog." is meant for our topics. Any other reaches them by accident.
bool lets_write(const Rights& rights, std::string_view topic, bool on_purpose) {
  return std::ranges::any_of(rights, [&](const Right& right) {
    return allows_on_topic(right, Operation::write, topic) && right.name.starts_with("edgelog.") == on_purpose;
  });
}

// Empty on a port without access control.
Result<std::map<std::string, User>> controlled_users(Cluster& cluster) {
  const auto is_controlled = TAKE(importing::has_access_control(cluster));
  return is_controlled ? read_users(cluster) : std::map<std::string, User>();
}

Status shut_out_of_commands(Cluster& cluster, const std::string& topic, const Rights& after,
                            applying::LoginEffects& effects) {
  UserChange& change = effects.change;
  const auto is_needed = TAKE(effects.request.names_outputs ? false : runs_job_that_writes(cluster, after, topic));
  if (is_needed) {
    if (change.removed.erase(command_right(topic)) == 0) change.added.insert(command_right(topic));
    return Ok{};
  }
  if (writes_by_wildcard(change.before.rights, topic) && !is_login_of_program(after))
    effects.risks.push_back(
        fmt::format("{0} can then no longer send commands to {1}, which it reaches only by a wildcard. "
                    "If it must, add {1} to its topics by name.",
                    effects.request.name, topic));
  change.added.insert(command_denial(topic));
  return Ok{};
}

bool writes_any_topic(const Rights& rights) {
  return std::ranges::any_of(rights, [](const Right& right) {
    return right.resource == Resource::topic &&
           (right.operation == Operation::write || (right.allowed && right.operation == Operation::all));
  });
}

bool reaches_table_versions_by_accident(const Rights& rights) {
  bool reaches = false;
  for (const Right& right : rights) {
    if (right.allowed && right.resource == Resource::topic && right.name.starts_with(tables_topic_prefix)) return false;
    for (const Operation operation : {Operation::read, Operation::write})
      reaches |= allows_on_topic(right, operation, tables_topic_prefix);
  }
  return reaches && !is_administrator(rights) && !runs_queries(rights);
}

}  // namespace

void protect_own_topics(const Rights& wanted, const Rights& after, UserChange& change) {
  for (const Right& denial : write_denials()) {
    const bool is_meant = is_administrator(after) || lets_write(after, denial.name, true);
    if (!after.contains(denial)) {
      if (!is_meant && lets_write(wanted, denial.name, false)) change.added.insert(denial);
    } else if (is_administrator(wanted) || lets_write(wanted, denial.name, true) ||
               (!is_meant && !lets_write(after, denial.name, false))) {
      change.removed.insert(denial);
    }
  }
}

Status protect_command_topics(Cluster& cluster, const Rights& after, applying::LoginEffects& effects) {
  const Rights& wanted = effects.request.rights;
  UserChange& change = effects.change;
  if (!writes_any_topic(after)) return Ok{};
  const auto topics = TAKE(command_topics(cluster));
  for (const std::string& topic : topics) {
    if (!after.contains(command_denial(topic))) {
      if (reaches_by_wildcard(wanted, topic) && reaches_by_wildcard(after, topic))
        TRY(shut_out_of_commands(cluster, topic, after, effects));
    } else if (is_administrator(wanted) || wanted.contains(command_right(topic)) ||
               (reaches_by_wildcard(change.before.rights, topic) && !reaches_by_wildcard(after, topic))) {
      change.removed.insert(command_denial(topic));
    }
  }
  return Ok{};
}

Status protect_table_versions(Cluster& cluster, const Rights& after, UserChange& change) {
  const Right denial = table_versions_denial();
  const bool is_needed = reaches_table_versions_by_accident(after);
  if (is_needed == after.contains(denial)) return Ok{};
  if (is_needed && TAKE(brokers_protect_trail(cluster))) return Ok{};  // Ours keep that rule by themselves.
  (is_needed ? change.added : change.removed).insert(denial);
  return Ok{};
}

Result<WildcardWriters> WildcardWriters::shutting_out(Cluster& cluster, const std::string& topic) {
  WildcardWriters all;
  std::vector<std::string> named, denied;
  const auto users = TAKE(controlled_users(cluster));
  for (const auto& [name, user] : users) {
    if (!writes_by_wildcard(user.rights, topic)) continue;
    if (name == "*")  // A Deny for everybody would also stop those who are meant to send.
      return Error{Code::invalid, fmt::format("every user could send commands to {}, by a wildcard of the user *. Give "
                                              "that user its topics by name: `edgelog user add '*' --replace`",
                                              topic)};
    const auto is_needed = TAKE(runs_job_that_writes(cluster, user.rights, topic));
    all.changes_[name] = {.before = user, .added = {is_needed ? command_right(topic) : command_denial(topic)}};
    if (is_needed) named.push_back(name);
    if (!is_login_of_program(user.rights)) denied.push_back(name);
  }
  if (!named.empty())
    all.sentences_.push_back(
        fmt::format("A query or a source writes {}, so these logins keep that right: {}.", topic, joined(named)));
  all.may_stop_a_service_ = !denied.empty();
  if (!denied.empty())
    all.sentences_.push_back(
        fmt::format("No wildcard writes a topic for commands, which shuts these logins out of {0}: {1}. For one that "
                    "must send: `edgelog user add NAME --role writer --topics {0}`.",
                    topic, joined(denied)));
  return all;
}

Result<WildcardWriters> WildcardWriters::letting_in(Cluster& cluster, const std::string& topic) {
  WildcardWriters all;
  std::vector<std::string> names;
  const auto users = TAKE(controlled_users(cluster));
  for (const auto& [name, user] : users) {
    if (!reaches_by_wildcard(user.rights, topic) || !user.rights.contains(command_denial(topic))) continue;
    all.changes_[name] = {.before = user, .removed = {command_denial(topic)}};
    names.push_back(name);
  }
  if (!names.empty())
    all.sentences_.push_back(fmt::format("The wildcards of these logins reach {} again: {}.", topic, joined(names)));
  return all;
}

Status WildcardWriters::carry_out(Cluster& cluster) const {
  for (const auto& [name, change] : changes_) {
    TRY(change_user(cluster, name, change));
    TRY(await_user(cluster, name, [&](const User& now) {
      const auto has = [&now](const Right& right) { return now.rights.contains(right); };
      return std::ranges::all_of(change.added, has) && std::ranges::none_of(change.removed, has);
    }));
  }
  if (!changes_.empty()) record_revocations(cluster);
  return Ok{};
}

}  // namespace edgelog::ops::cli
