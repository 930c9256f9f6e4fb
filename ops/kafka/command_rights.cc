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

static bool runs_connectors(const Rights& rights) {
  return rights.contains(command_right("edgelog.connect.dead-letters"));
}

bool is_login_of_program(const Rights& rights) {
  return rights.contains(command_right(std::string(uplink::dead_letter_topic))) || runs_connectors(rights);
}

Result<bool> runs_job_that_writes(Cluster& cluster, const Rights& rights, const std::string& topic) {
  if (!runs_queries(rights) && !runs_connectors(rights)) return false;
  Announcements announcements;
  Follower follower(cluster, workers_topic);
  TRY(cluster.retrying([&] {
    return follower.read_on([&](const EventView& record) {
      announcements.add(record);
      return true;
    });
  }));
  announcements.note_read(io::wall_now().value());
  const auto is_its_source = [&](const Job& job) { return job.kind == "source" && job.output == topic; };
  return std::ranges::any_of(announcements.workers(), [&](const Worker& worker) {
    return (runs_queries(rights) && std::ranges::contains(worker.queries, topic, &Job::output)) ||
           (runs_connectors(rights) && std::ranges::any_of(worker.connectors, is_its_source));
  });
}

}  // namespace edgelog::ops
