#pragma once
// The data of a stopped broker whose cluster is lost: what it holds, and how it becomes the start of a new cluster.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/controller/tiers.h"
#include "cloud-broker/partition/store.h"
#include "cloud-broker/tier/snapshot.h"

namespace edgelog::broker::cluster {

struct SurvivingPartition {
  enum class State : unsigned char { whole, incomplete, damaged, absent };
  std::string name;  // such as doors-3
  State state = State::absent;
  Offset start{0}, end{0};                                 // The end is negative if damage hides it.
  std::int64_t first_append_ms = -1, last_append_ms = -1;  // of the records on this disk; -1: unknown
  bool internal = false;                                   // It holds the brokers' own records, not events.
  bool only_replica = false;                               // No other broker was given a replica.
  PartitionId id = {};
  std::optional<Tier> tier = {};  // as this broker's metadata has it
};

// All of the store's metadata, whether or not it is known to be committed. Error: there is no usable metadata.
Result<tier::Snapshot> surviving_metadata(Store& store);
// Every partition of every topic in that metadata.
std::vector<SurvivingPartition> surviving_partitions(Store& store, const Controller& metadata);

// Makes this broker the only voter of all that it holds, under a new cluster id that the old members refuse. The caller
// closes the store. After an interruption it can be repeated.
Status continue_alone(Store& store, port::Disk& disk, const std::string& cluster_id);

}  // namespace edgelog::broker::cluster
