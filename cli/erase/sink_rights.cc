// The part of sinks.h that is about logins.
#include <algorithm>

#include "cli/erase/rights.h"
#include "cli/erase/sinks.h"
#include "cli/import/undo_rights.h"

namespace edgelog::ops::erasing {

// A source may write dead letters too, but it also writes each topic that it reads.
bool is_sink_login(const Rights& rights) {
  const auto only_reads_events = [&](const Right& right) {
    return right.allowed && right.resource == Resource::topic && right.operation == Operation::read &&
           !right.name.starts_with("edgelog.") &&
           !rights.contains({Resource::topic, right.name, right.prefixed, Operation::write});
  };
  return rights.contains({Resource::topic, "edgelog.connect.dead-letters", false, Operation::write}) &&
         std::ranges::any_of(rights, only_reads_events);
}

Status let_sinks_read_requests(Cluster& cluster) {
  const auto is_controlled = importing::has_access_control(cluster);
  TRY(is_controlled);
  if (!*is_controlled) return Ok{};
  const auto users = read_users(cluster);
  TRY(users);
  const Right reading{Resource::topic, lake::erasures_topic, false, Operation::read};
  for (const auto& [name, user] : *users) {
    if (name == "*" || !is_sink_login(user.rights) || user.rights.contains(reading)) continue;
    UserChange change{.before = user, .added = {reading}};
    keep_requests_private(change);
    TRY(change_user(cluster, name, change));
    TRY(await_user(cluster, name, [&](const User& now) { return now.rights.contains(reading); }));
  }
  return Ok{};
}

}  // namespace edgelog::ops::erasing
