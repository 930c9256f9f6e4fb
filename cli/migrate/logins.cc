#include "cli/migrate/logins.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "erase/run/rights.h"
#include "ops/kafka/command_rights.h"
#include "ops/kafka/write_denials.h"

namespace edgelog::ops::migrating {
namespace {

using Patterns = std::vector<std::string>;

bool is_on_own_topic(const Right& right) {
  return right.resource == Resource::topic && right.name.starts_with("edgelog.");
}

// A right that names a topic for commands comes without those that a wildcard gives there already.
bool holds_right(const Rights& rights, const Right& wanted) {
  const auto covers = [&](const Right& held) {
    return held.host == wanted.host && allows_on_topic(held, wanted.operation, wanted.name);
  };
  const bool is_on_one_topic = wanted.allowed && wanted.resource == Resource::topic && !wanted.prefixed;
  return rights.contains(wanted) || (is_on_one_topic && std::ranges::any_of(rights, covers));
}

// Of the users' own topics, or of groups or transactional ids.
Patterns allowed_patterns(const Rights& rights, Resource resource, Operation operation) {
  Patterns patterns;
  for (const Right& right : rights)
    if (right.allowed && right.resource == resource && right.operation == operation && !is_on_own_topic(right))
      patterns.push_back(right.pattern());
  return patterns;
}

// Roles differ by their rights on edgelog's own topics.
struct RoleSign {
  const char* role;
  const char* own_topic;  // that it writes; null if it needs none
  Operation on_topics;    // by which --topics is found
};

// A role whose rights an earlier one includes is left out.
constexpr std::array role_signs{RoleSign{"gateway", "edgelog.fleet", Operation::write},
                                RoleSign{"watch", "edgelog.watch", Operation::read},
                                RoleSign{"console", "edgelog.devices", Operation::read},
                                RoleSign{"lake", "edgelog.connect.erasures", Operation::describe_configs},
                                RoleSign{"streams", "edgelog.dead-letters", Operation::read},
                                RoleSign{"sink", "edgelog.connect.dead-letters", Operation::read},
                                RoleSign{"source", "edgelog.connect.dead-letters", Operation::write},
                                RoleSign{"reader", nullptr, Operation::read},
                                RoleSign{"writer", nullptr, Operation::write}};

Grant grant_for(const std::string& name, const RoleSign& sign, const Rights& rights) {
  const std::string_view role = sign.role;
  Grant grant{name, {sign.role}, allowed_patterns(rights, Resource::topic, sign.on_topics), {}, {}, {}};
  if (role == "streams") grant.outputs = allowed_patterns(rights, Resource::topic, Operation::write);
  if (role == "streams" || role == "writer")
    grant.transactional_ids = allowed_patterns(rights, Resource::transactional_id, Operation::write);
  if (role != "watch" && role != "console" && role != "writer")
    grant.groups = allowed_patterns(rights, Resource::group, Operation::read);
  return grant;
}

std::vector<Grant> possible_grants(const std::string& name, const Rights& rights) {
  if (const auto scope = scope_of(rights)) {
    const Scope::Words& sites = scope->sites.empty() ? scope->agents : scope->sites;
    const Patterns topics(scope->topics.begin(), scope->topics.end());
    return {{name, {scope->acts ? "caretaker" : "viewer"}, topics, {}, {}, {}, {sites.begin(), sites.end()}}};
  }
  std::vector<Grant> grants;
  if (is_administrator(rights)) grants.push_back({name, {"admin"}, {}, {}, {}, {}});
  for (const RoleSign& sign : role_signs)
    if (sign.own_topic == nullptr || rights.contains({Resource::topic, sign.own_topic, false, Operation::write}))
      grants.push_back(grant_for(name, sign, rights));
  if (is_auditor(rights)) grants.push_back({name, {"auditor"}, {}, {}, {}, {}});
  return grants;
}

std::string command_of(const Grant& grant, bool has_password) {
  std::string command = fmt::format("edgelog user add {} --role {}", shell_word(grant.user), grant.roles.front());
  for (const auto& [flag, list] :
       {std::pair("sites", &grant.sites), std::pair("topics", &grant.topics), std::pair("outputs", &grant.outputs),
        std::pair("groups", &grant.groups), std::pair("transactional-ids", &grant.transactional_ids)})
    if (!list->empty()) command += fmt::format(" --{} {}", flag, shell_word(fmt::format("{}", fmt::join(*list, ","))));
  return has_password ? command : command + " --no-password";
}

}  // namespace

// A login of an earlier version lacks some rights on edgelog's own topics, and a viewer of 0.5 those that name sites.
RecreatedUser recreate_user(const std::string& name, const User& user, const std::set<std::string>& command_topics) {
  RecreatedUser recreated;
  Rights rest = user.rights;
  for (const Grant& grant : possible_grants(name, user.rights)) {
    const auto given = rights_of(grant);
    const auto is_due = [&](const Right& right) { return is_on_own_topic(right) || holds_right(user.rights, right); };
    if (!given || (grant.sites.empty() && !std::ranges::all_of(*given, is_due))) continue;
    if (std::erase_if(rest, [&](const Right& right) { return given->contains(right); }) > 0)
      recreated.commands.push_back(command_of(grant, !user.mechanisms.empty()));
  }
  // `user add` and `topic create --commands` write these by themselves where they are needed.
  for (const std::string& topic : command_topics) rest.erase(command_denial(topic));
  rest.erase(table_versions_denial());
  const auto is_implied = [](const Right& right) {
    const bool is_on_list = right.name == "edgelog.undone" || right.name == "edgelog.connect.lakes";
    return right == register_mark || is_trail_denial(right) || erasing::is_request_denial(right) ||
           write_denials().contains(right) || (is_on_own_topic(right) && is_on_list);
  };
  recreated.other_rights = std::ranges::count_if(rest, std::not_fn(is_implied));
  return recreated;
}

std::string shell_word(std::string_view word) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.,_-=/:@";
  if (!word.empty() && word.find_first_not_of(plain) == std::string_view::npos) return std::string(word);
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
  return quoted + "'";
}

}  // namespace edgelog::ops::migrating
