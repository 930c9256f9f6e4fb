#pragma once
// What the removal of brokers means for the others. Pure functions.
#include <map>
#include <vector>

#include "ops/model/log.h"

namespace edgelog::ops {

struct Drain {
  std::int64_t replicas = 0;               // on the brokers that leave
  std::int64_t fewer_replicas = 0;         // partitions that end with fewer, since all that stay have one
  std::map<NodeId, std::int64_t> arrives;  // bytes that each broker that stays gets, if the copies spread evenly
};

Drain drain_of(const std::vector<Node>& nodes, const std::vector<Topic>& topics, const std::vector<NodeId>& leavers);

}  // namespace edgelog::ops
