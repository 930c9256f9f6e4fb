#pragma once
// What the handlers of the transaction APIs have in common.
#include <string>

#include "cloud-broker/server/handlers/group_shared.h"
#include "cloud-broker/server/handlers/shared.h"
#include "cloud-broker/server/transactions/transaction_service.h"

namespace edgelog::broker {

// Versions before `since` do not know PRODUCER_FENCED (KIP-588).
inline wire::ErrorCode fenced_since(wire::Version since, const Context& context, wire::ErrorCode error) {
  const bool unknown = error == wire::ErrorCode::producer_fenced && context.version < since;
  return unknown ? wire::ErrorCode::invalid_producer_epoch : error;
}

// Whether the partition exists on any broker.
inline wire::ErrorCode check_exists(const World& world, const std::string& topic, PartitionIndex index) {
  return world.exists(topic, index) ? wire::ErrorCode::none : wire::ErrorCode::unknown_topic_or_partition;
}

// Whether this broker can answer for the partition.
inline wire::ErrorCode check_served(const World& world, const std::string& topic, PartitionIndex index) {
  const Partition* const partition = world.find(topic, index);
  if (partition == nullptr) return absent(world, topic, index);
  if (world.cluster.leading(partition->id()) != Leading::yes) return wire::ErrorCode::not_leader_or_follower;
  return partition->damage().empty() ? wire::ErrorCode::none : wire::ErrorCode::kafka_storage_error;
}

// Sets the error of each partition that has none yet.
void answer_remaining(auto& topics, wire::ErrorCode error) {
  for (auto& topic : topics)
    for (auto& partition : topic.partitions)
      if (partition.error_code == wire::ErrorCode::none) partition.error_code = error;
}

}  // namespace edgelog::broker
