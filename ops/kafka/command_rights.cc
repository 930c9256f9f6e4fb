#include "ops/kafka/command_rights.h"

#include <algorithm>

#include "common/uplink/names.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/write_denials.h"
#include "ops/model/announcements.h"

namespace edgelog::ops {

Right command_denial(const std::string& topic) { return {Resource::topic, topic, false, Operation::write, false}; }

Right command_right(const std::string& topic) { return {Resource::topic, topic, false, Operation::write}; }

bool reaches_by_wildcard(const Rights& rights, const std::string& topic) {
  bool reaches = false;
  for (const Right& right : rights) {
    if (!allows_on_topic(right, Operation::write, topic)) continue;
    if (!right.prefixed && right.name == topic) return false;
    reaches = true;
  }
  return reaches && !is_administrator(rights);
}

bool writes_by_wildcard(const Rights& rights, const std::string& topic) {
  return reaches_by_wildcard(rights, topic) && !rights.contains(command_denial(topic));
}

bool runs_queries(const Rights& rights) {
  return rights.contains(command_right(std::string(uplink::dead_letter_topic))) &&
         std::ranges::any_of(rights, [](const Right& right) {
           return right.allowed && right.resource == Resource::transactional_id && right.operation == Operation::write;
         });
}

bool is_login_of_program(const Rights& rights) {
  return rights.contains(command_right(std::string(uplink::dead_letter_topic))) ||
         rights.contains(command_right("edgelog.connect.dead-letters"));
}

Result<std::set<std::string>> outputs_of_queries(Cluster& cluster) {
  Announcements announcements;
  Follower follower(cluster, workers_topic);
  TRY(cluster.retrying([&] {
    return follower.read_on([&](const EventView& record) {
      announcements.add(record);
      return true;
    });
  }));
  announcements.note_read(io::wall_now().value());
  std::set<std::string> outputs;
  for (const Worker& worker : announcements.workers())
    for (const Job& query : worker.queries) outputs.insert(query.output);
  return outputs;
}

}  // namespace edgelog::ops
