#pragma once
// The records of our own topics erase data, command sites, or decide what viewers and operators see. These Deny rules
// keep a login's wildcards from writing them, on Apache Kafka too.
#include "ops/kafka/recomputations.h"
#include "ops/kafka/roles.h"

namespace edgelog::ops {

// Dead letters are only data. The audit trail and the lakes' announcements have stricter rules, which our broker keeps
// by itself (cloud-broker/access/acls.cc).
inline const Rights& write_denials() {
  static const Rights denials = [] {
    Rights all;
    for (const char* name : {"alerts", "connect.erasures", "devices", "fleet", "gaps", "handovers", "outcomes",
                             "pipeline", "questions", "releases", "sites", "undone", "watch", "workers"})
      all.insert({Resource::topic, std::string("edgelog.") + name, false, Operation::write, false});
    return all;
  }();
  return denials;
}

// These topics have the former rows of lookup tables, such as the names of former tenants.
inline Right table_versions_denial() {
  return {Resource::topic, std::string(tables_topic_prefix), true, Operation::all, false};
}

inline bool allows_on_topic(const Right& right, Operation operation, std::string_view topic) {
  return right.resource == Resource::topic && right.allowed &&
         (right.operation == operation || right.operation == Operation::all) &&
         (right.prefixed ? topic.starts_with(right.name) : right.name == "*" || right.name == topic);
}

}  // namespace edgelog::ops
