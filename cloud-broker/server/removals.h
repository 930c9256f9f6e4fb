#pragma once
// Takes brokers out of the cluster (docs/internals/decisions/cluster.md). The controller marks them as leaving, moves
// their replicas away, and marks them as removed; every broker then drops them from the voters of the metadata. All of
// that follows from the metadata, so the next controller goes on where this one stops. Shard thread only.
#include <set>
#include <vector>

#include "cloud-broker/controller/removal.h"
#include "cloud-broker/server/feature_gate.h"

namespace edgelog::broker {

class Removals {
 public:
  // `cluster` is null on a single broker.
  Removals(World& world, Replication* cluster) : world_(world), cluster_(cluster), gate_(world, cluster) {}

  // On the controller. `done` gets the refusal, or is called once the removal has begun for good.
  void remove(const std::vector<NodeId>& nodes, bool validate_only, WallMillis wall, MetadataLog::Done done);
  // Makes members of them again. Replicas that have moved stay where they are.
  void readmit(const std::vector<NodeId>& nodes, bool validate_only, WallMillis wall, MetadataLog::Done done);
  // Pings between the brokers end turns more often than this is due.
  void end_of_turn(At at);

 private:
  ClusterCondition condition() const;
  std::vector<NodeId> must_support(const std::vector<NodeId>& leavers) const;
  void drain(WallMillis wall);

  World& world_;
  Replication* const cluster_;
  FeatureGate gate_;
  std::set<NodeId> removed_;  // as the cluster was told
  Instant drain_at_{};
};

}  // namespace edgelog::broker
