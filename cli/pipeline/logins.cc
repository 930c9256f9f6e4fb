// Plans logins.toml. A new login has no password until `edgelog user password` gives it one.
#include "cli/pipeline/logins.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/pipeline/plan.h"
#include "lake/reader/offers.h"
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

void plan_login(const Hooks& hooks, const std::string& name, const Login& login, const User& user, Plan& plan) {
  if (user.mechanisms.empty() && !name.starts_with("CN="))
    plan.notes.push_back(fmt::format("The login {0} has no password yet: sudo edgelog user password {0}", name));
  const Rights present = granted_rights(user.rights), wanted = granted_rights(login.rights);
  if (present == wanted) return;
  Change change{user == User{} ? '+' : '~', "login " + name, [&hooks, &login] { return hooks.put_login(login.grant); }};
  if (change.mark == '~') change.details = changed_lines(rights_text(present), rights_text(wanted));
  if (!std::ranges::includes(wanted, present)) change.loss = "takes rights away";
  plan.changes.push_back(std::move(change));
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
  if (wanted.empty() && made.empty()) return Ok{};
  TRY(plan_services(planning, made, plan));
  if (!planning.installation.has_logins()) {
    plan.notes.emplace_back("This log is used without a login, so logins.toml only declares services.");
    return Ok{};
  }
  auto users = TAKE(read_users(planning.installation.cluster));
  for (const auto& entry : made) {
    const std::string& name = entry.first;
    if (wanted.contains(name) || !users.contains(name)) continue;
    plan.changes.push_back({.mark = '-',
                            .text = "login " + name,
                            .make = [&hooks = planning.hooks, name] { return hooks.remove_login(name); },
                            .loss = "locks out whoever uses it"});
  }
  for (const auto& [name, login] : wanted) plan_login(planning.hooks, name, login, users[name], plan);
  return Ok{};
}

}  // namespace edgelog::ops::applying
