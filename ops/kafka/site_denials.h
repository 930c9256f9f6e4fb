#pragma once
// The sites' labels and the record of their agents decide what a viewer sees, and who gets a site's commands. These
// Deny rules keep a login's wildcards from writing them, on Apache Kafka too.
#include "common/fleet/records.h"
#include "ops/kafka/roles.h"
#include "ops/model/watched.h"

namespace edgelog::ops {

inline Rights site_denials() {
  return {{Resource::topic, std::string(fleet::sites_topic), false, Operation::write, false},
          {Resource::topic, watch_topic, false, Operation::write, false}};
}

}  // namespace edgelog::ops
