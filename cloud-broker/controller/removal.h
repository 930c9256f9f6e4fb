#pragma once
// Decides whether brokers may leave the cluster, and where their replicas go (docs/internals/decisions/cluster.md).
// Pure functions on the controller's state; server/removals.h performs what they decide.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/controller/controller.h"

namespace edgelog::broker {

// What the controller knows of the running cluster.
struct ClusterCondition {
  // Why this broker cannot take over replicas, such as "is unreachable"; empty if it can.
  std::function<std::string(NodeId)> unfit;
  std::function<bool(const Uuid& topic, PartitionIndex)> led;
};

// Why removing these brokers is impossible or unsafe, with the remedy; nothing if they may leave.
std::optional<std::string> refuse_removal(const Controller& controller, const std::vector<NodeId>& leavers,
                                          const ClusterCondition& condition);

// The next moves away from brokers that leave, a record for each topic. With those that are under way, they move at
// most `moving_max` partitions.
std::vector<TopicRecord> plan_drain(const Controller& controller, const ClusterCondition& condition,
                                    std::size_t moving_max);

// Whether no partition has a copy on that broker, or may still have one.
bool drained(const Controller& controller, NodeId node);

}  // namespace edgelog::broker
