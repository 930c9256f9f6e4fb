#pragma once
// The data of a stopped broker whose cluster is lost: what it holds, and how it becomes the start of a new cluster.
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/controller/tiers.h"
#include "cloud-broker/partition/store.h"

namespace edgelog::broker::cluster {

struct SurvivingPartition {
  enum class State : unsigned char { whole, incomplete, damaged, absent };
  std::string name;  // such as doors-3
  State state = State::absent;
  Offset start, end;
  PartitionId id = {};
  std::optional<Tier> tier = {};  // as this broker's metadata has it
};

// Every partition of every topic in the store's metadata. Error: there is no usable metadata.
Result<std::vector<SurvivingPartition>> surviving_partitions(Store& store);

// Makes this broker the only voter of all that it holds, under a new cluster id that the old members refuse. The caller
// closes the store. After an interruption it can be repeated.
Status continue_alone(Store& store, port::Disk& disk, const std::string& cluster_id);

}  // namespace edgelog::broker::cluster
