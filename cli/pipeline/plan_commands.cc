#include "cli/pipeline/plan_commands.h"

#include <fmt/format.h>

#include "ops/kafka/command_rights.h"
#include "ops/kafka/declarations.h"

namespace edgelog::ops::applying {

Status plan_command_rights(const Planning& planning, Plan& plan) {
  if (planning.folder.jobs.queries.empty() || !planning.installation.has_logins()) return Ok{};
  std::set<std::string> topics = TAKE(command_topics(planning.installation.cluster));
  std::erase_if(topics, [&](const std::string& topic) { return !planning.folder.jobs.creates(topic); });
  if (topics.empty()) return Ok{};
  const auto users = TAKE(read_users(planning.installation.cluster));
  for (const auto& [name, user] : users) {
    // The folder's own logins have what logins.toml says.
    if (!runs_queries(user.rights) || planning.folder.logins.contains(name)) continue;
    for (const std::string& topic : topics) {
      if (!reaches_by_wildcard(user.rights, topic)) continue;
      const Flags flags{{"role", "writer"}, {"topics", topic}, {"no-password", "true"}};
      plan.changes.push_back({.text = fmt::format("login {}: may send commands to {}", name, topic),
                              .make = [&hooks = planning.hooks, login = name, flags] {
                                return hooks.run({"user", "add", login}, flags);
                              }});
    }
  }
  return Ok{};
}

}  // namespace edgelog::ops::applying
