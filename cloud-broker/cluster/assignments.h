#pragma once
// Brings the voters of the partitions that this broker leads in line with where their replicas shall be: a replica that
// has caught up becomes a voter, one that is not wanted any more ceases to be one, one at a time (R5). Shard thread
// only.
#include <map>
#include <set>
#include <vector>

#include "cloud-broker/cluster/replicas.h"
#include "cloud-broker/server/replication.h"

namespace edgelog::broker::cluster {

class Assignments {
 public:
  using Placement = Replication::Placement;
  explicit Assignments(Replicas& replicas) : replicas_(replicas) {}

  void want(const PartitionId& id, const Placement& placement);
  void forget(const PartitionId& id) { wanted_.erase(id); }
  void elected(const PartitionId& id) { unsettled_.insert(id); }
  bool moves(const PartitionId& id) const { return wanted_.at(id).placement.change.has_value(); }

  struct Outcome {
    std::vector<Settled> settled;        // those vote who shall; told until the placement says no more `change`
    std::vector<PartitionId> to_others;  // all others vote already, and this broker shall not: one of them must lead
  };
  // From time to time. Whoever votes in a partition must vote in `metadata`: a majority there tells a leader that
  // nobody else leads.
  Outcome step(Instant now, const PartitionId& metadata);
  // Of a partition that this broker led, and leads again in a moment.
  bool under_way();
  // Partitions led here whose voters are not yet those that are wanted.
  std::size_t left() const { return left_; }

 private:
  struct Wanted {
    Placement placement;
    Offset end{INT64_MAX};  // of the log, at the last step
  };
  // True if nothing is left to be done.
  bool step(Instant now, const PartitionId& id, Wanted& wanted, const Replica* metadata, Outcome& out);

  Replicas& replicas_;
  std::map<PartitionId, Wanted> wanted_;
  std::set<PartitionId> changing_;
  std::set<PartitionId> unsettled_;  // all others need no step
  Instant next_{};
  std::size_t left_ = 0;
};

// Who votes next, so that the voters come nearer to those that are wanted by one broker at most; the same where nothing
// can be done now. Whoever is wanted joins first, once `caught_up` says that it has all; then the others leave. Wanted
// ones stand first and in their order, so that the preferred leader is the first one. `self` leads, and never leaves.
// Most of those who vote next have all, since they must commit it.
std::vector<NodeId> next_voters(const std::vector<NodeId>& voters, const std::vector<NodeId>& wanted, NodeId self,
                                const std::function<bool(NodeId)>& caught_up);
// All is done but for the leader itself, which is not wanted: another one must lead.
bool only_leader_leaves(const std::vector<NodeId>& voters, const std::vector<NodeId>& wanted, NodeId self);

}  // namespace edgelog::broker::cluster
