#include "ops/model/drain.h"

namespace edgelog::ops {

Drain drain_of(const std::vector<Node>& nodes, const std::vector<Topic>& topics, const std::vector<NodeId>& leavers) {
  const auto leaves = [&](NodeId node) { return std::ranges::count(leavers, node) > 0; };
  Drain drain;
  for (const Topic& topic : topics)
    for (const Partition& partition : topic.partitions) {
      const std::int64_t leaving = std::ranges::count_if(partition.replicas, leaves);
      if (leaving == 0) continue;
      drain.replicas += leaving;
      std::vector<NodeId> takers;
      for (const Node& node : nodes)
        if (!leaves(node.id) && node.membership != "leaving" && std::ranges::count(partition.replicas, node.id) == 0)
          takers.push_back(node.id);
      const std::int64_t copies = std::min(leaving, std::ssize(takers));
      if (copies < leaving) ++drain.fewer_replicas;
      for (const NodeId taker : takers)
        drain.arrives[taker] += std::max<std::int64_t>(partition.bytes, 0) * copies / std::ssize(takers);
    }
  return drain;
}

}  // namespace edgelog::ops
