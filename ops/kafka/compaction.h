#pragma once
// A topic of settings must be compacted, or retention deletes them. Apache Kafka creates one with its defaults as soon
// as any consumer asks for it.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

// False also if there is no such topic.
Result<bool> deletes_settings(Cluster& cluster, const std::string& topic);
// Makes such a topic compacted. If this login may not, the error names the command.
Status keep_settings(Cluster& cluster, const std::string& topic);

}  // namespace edgelog::ops
