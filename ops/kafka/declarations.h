#pragma once
// Reads and writes the declarations of topics for commands. The cluster must know all topics.
#include <set>

#include "common/fleet/declaration.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops {

// The record, whether or not it still holds. Nothing if there is none, or this login may not see edgelog.sites.
Result<std::optional<fleet::Declaration>> read_declaration(Cluster& cluster, const std::string& topic);
// Whether gateways act on it.
bool holds(const fleet::Declaration& declaration, const Cluster& cluster, const std::string& topic);
// The topics whose declarations hold.
Result<std::set<std::string>> command_topics(Cluster& cluster);

// A topic with one partition, which keeps commands or their outcomes long enough.
NewTopic durable_topic(std::string name, std::int16_t replicas = -1);
// Creates the topics of outcomes and handovers where they are missing. A declaration that holds only gets the new wait.
Status declare_for_commands(Cluster& cluster, const std::string& topic, Duration wait);
Status withdraw_declaration(Cluster& cluster, const std::string& topic);

}  // namespace edgelog::ops
