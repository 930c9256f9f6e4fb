// Plans logins.toml. A new login has no password until `edgelog user password` gives it one.
#include "cli/pipeline/logins.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/plan.h"
#include "lake/reader/offers.h"
#include "ops/kafka/command_rights.h"
#include "ops/kafka/declarations.h"
#include "ops/kafka/trail.h"
#include "ops/kafka/undone.h"
#include "ops/kafka/users.h"

namespace edgelog::ops::applying {
namespace {

std::string rights_text(const Rights& rights) {
  std::string lines;
  for (const Right& right : granted_rights(rights))
    lines += fmt::format("{} {} {}\n", operation_text(right.operation), resource_text(right.resource), right.pattern());
  return lines;
}

Status add_effects_of_login(const Planning& planning, const LoginRequest& request, Change& change) {
  // Apache Kafka shows a planner none of its settings, on which these effects depend.
  if (const auto known = brokers_protect_trail(planning.installation.cluster); !known) {
    change.details.emplace_back("only an administrator's plan shows what this does to other programs");
    return known.error().code == Code::timeout ? Status(known.error()) : Ok{};
  }
  const auto effects = TAKE(planning.hooks.plan_login(request));
  if (effects.enables_trail) change.details.emplace_back("it enables the audit trail");
  std::ranges::copy(effects.notes, std::back_inserter(change.details));
  std::ranges::copy(effects.risks, std::back_inserter(change.details));
  if (!effects.risks.empty()) change.add_loss("can stop programs that work now");
  return Ok{};
}

void add_login_change(const Planning& planning, const LoginRequest& request, Change change, Plan& plan) {
  if (const Status possible = add_effects_of_login(planning, request, change); !possible)
    plan.obstacles.push_back(fmt::format("the login {}: {}", request.name, possible.error().what));
  change.make = [&hooks = planning.hooks, request] { return hooks.put_login(request); };
  plan.changes.push_back(std::move(change));
}

// No wildcard writes a topic for commands, so a login of queries gets those that they write by name.
std::vector<std::string> commands_to_name(const Rights& rights, const std::set<std::string>& written) {
  std::vector<std::string> topics;
  for (const std::string& topic : written)
    if (runs_queries(rights) && reaches_by_wildcard(rights, topic)) topics.push_back(topic);
  return topics;
}

void plan_own_login(const Planning& planning, const LoginRequest& request, const User& user, Plan& plan) {
  if (user.mechanisms.empty() && !request.name.starts_with("CN="))
    plan.notes.push_back(
        fmt::format("The login {0} has no password yet: sudo edgelog user password {0}", request.name));
  const Rights present = granted_rights(user.rights), wanted = granted_rights(request.rights);
  if (present == wanted) return;
  Change change{user == User{} ? '+' : '~', "login " + request.name};
  if (change.mark == '~') change.details = changed_lines(rights_text(present), rights_text(wanted));
  if (!std::ranges::includes(wanted, present)) change.loss = "takes rights away";
  add_login_change(planning, request, std::move(change), plan);
}

Status plan_own_logins(const Planning& planning, const std::map<std::string, User>& users,
                       std::set<std::string> commands, Plan& plan) {
  if (!commands.empty()) {
    const auto workers = TAKE(read_workers(planning.installation.cluster));
    std::erase_if(commands, [&](const std::string& topic) {
      return !planning.folder.jobs.creates(topic) && !workers.other_outputs.contains(topic);
    });
  }
  for (const auto& [name, login] : planning.folder.logins) {
    LoginRequest request{.name = name, .rights = login.rights, .replaces = true, .names_outputs = true};
    for (const std::string& topic : commands_to_name(login.rights, commands))
      request.rights.insert(command_right(topic));
    plan_own_login(planning, request, users.contains(name) ? users.at(name) : User{}, plan);
  }
  return Ok{};
}

// Such as that of setup's workers.
void plan_other_login(const Planning& planning, const std::string& name, const User& user,
                      const std::set<std::string>& commands, Plan& plan) {
  for (const std::string& topic : commands_to_name(user.rights, commands))
    if (planning.folder.jobs.creates(topic))
      add_login_change(planning, {name, {command_right(topic)}},
                       {.text = fmt::format("login {}: may send commands to {}", name, topic)}, plan);
}

Change removal_of_login(const Hooks& hooks, const std::string& name) {
  return {.mark = '-',
          .text = "login " + name,
          .make = [&hooks, name] { return hooks.remove_login(name); },
          .loss = "locks out whoever uses it"};
}

}  // namespace

Rights granted_rights(Rights rights) {
  std::erase_if(rights, [](const Right& right) {
    return !right.allowed || right.name == lakes_topic || right.name == undone_topic;
  });
  return rights;
}

Status plan_logins(const Planning& planning, const pipeline::Definition& before, Plan& plan) {
  const Logins& wanted = planning.folder.logins;
  const auto made = TAKE(read_logins(before.file(pipeline::logins_file)));
  const bool has_own = !wanted.empty() || !made.empty();
  TRY(plan_services(planning, made, plan));
  if (!planning.installation.has_logins()) {
    if (has_own) plan.notes.emplace_back("This log is used without a login, so logins.toml only declares services.");
    return Ok{};
  }
  const auto commands = TAKE(command_topics(planning.installation.cluster));
  const auto is_written = [&](const std::string& topic) { return planning.folder.jobs.creates(topic); };
  if (!has_own && std::ranges::none_of(commands, is_written)) return Ok{};
  const auto users = TAKE(read_users(planning.installation.cluster));
  for (const auto& [name, user] : users) {
    if (wanted.contains(name)) continue;
    if (made.contains(name))
      plan.changes.push_back(removal_of_login(planning.hooks, name));
    else
      plan_other_login(planning, name, user, commands, plan);
  }
  return plan_own_logins(planning, users, commands, plan);
}

}  // namespace edgelog::ops::applying
