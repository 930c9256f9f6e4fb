// Finds the roles that give exactly the rights which a user has.
#include <fmt/format.h>

#include "cli/pipeline/logins.h"
#include "cli/pipeline/plan.h"
#include "cli/pipeline/pull.h"
#include "common/config/quantity.h"
#include "ops/kafka/users.h"

namespace edgelog::ops::applying {
namespace {

std::vector<std::string> patterns_of(const Rights& rights, Resource resource, Operation operation) {
  std::vector<std::string> patterns;
  for (const Right& right : rights)
    if (right.resource == resource && right.operation == operation) patterns.push_back(right.pattern());
  return patterns;
}

std::vector<Grant> likely_grants(const std::string& name, const Rights& rights) {
  if (const auto scope = scope_of(rights))
    return {{.user = name,
             .roles = {scope->acts ? "caretaker" : "viewer"},
             .topics = {scope->topics.begin(), scope->topics.end()},
             .sites = {scope->sites.begin(), scope->sites.end()}}};
  const auto reads = patterns_of(rights, Resource::topic, Operation::read),
             writes = patterns_of(rights, Resource::topic, Operation::write),
             groups = patterns_of(rights, Resource::group, Operation::read),
             ids = patterns_of(rights, Resource::transactional_id, Operation::write);
  return {{name, {"reader"}, reads},
          {name, {"reader"}, reads, {}, groups},
          {name, {"writer"}, writes, {}, {}, ids},
          {name, {"service"}, reads, writes},
          {name, {"service"}, reads, writes, groups, ids},
          {name, {"auditor"}},
          {name, {"planner"}},
          {name, {"admin"}}};
}

std::string login_lines(const Grant& grant) {
  std::string lines = fmt::format("[{}]\nrole = \"{}\"\n", config::write_text(grant.user), grant.roles.front());
  const auto add = [&](const char* key, const std::vector<std::string>& values) {
    if (!values.empty()) lines += fmt::format("{} = {}\n", key, config::write_texts(values));
  };
  add("topics", grant.topics);
  add("outputs", grant.outputs);
  add("groups", grant.groups);
  add("transactional_ids", grant.transactional_ids);
  add("sites", grant.sites);
  return lines;
}

}  // namespace

Status pull_logins(const Installation& installation, Pulled& pulled) {
  if (!installation.has_logins()) return Ok{};
  const auto users = TAKE(read_users(installation.cluster));
  std::vector<std::string> others;
  for (const auto& [name, user] : users) {
    if (is_login_of_setup(name) || name == "*" || name == "ANONYMOUS") continue;
    const Rights present = granted_rights(user.rights);
    const std::vector<Grant> grants = likely_grants(name, present);
    const auto grant = std::ranges::find_if(grants, [&](const Grant& one) {
      const auto rights = rights_of(one);
      return rights && granted_rights(*rights) == present;
    });
    if (grant == grants.end()) {
      others.push_back(name);
      continue;
    }
    std::string& content = pulled.files[pipeline::logins_file];
    content += (content.empty() ? "" : "\n") + login_lines(*grant);
  }
  if (!others.empty())
    pulled.notes.push_back(
        fmt::format("No one role describes these logins, so they stay outside the folder: {}.", some_of(others)));
  return Ok{};
}

}  // namespace edgelog::ops::applying
