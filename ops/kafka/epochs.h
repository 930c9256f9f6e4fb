#pragma once
// Leader epochs tell whether an offset still means what it meant: a restored log continues in a new epoch (KIP-320).
// Both functions retry until the cluster's timeout.
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

struct EpochOffset {
  std::int64_t offset = unknown;
  LeaderEpoch epoch{unknown};
};

// For each partition, by index, the end of its committed events and its present epoch.
Result<std::vector<EpochOffset>> ends_with_epochs(Cluster& cluster, const std::string& topic);

// The offset at which the present log leaves that epoch, or -1 if it has never reached it.
Result<std::int64_t> end_of_epoch(Cluster& cluster, const std::string& topic, PartitionIndex partition,
                                  LeaderEpoch epoch);

}  // namespace edgelog::ops
