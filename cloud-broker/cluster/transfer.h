#pragma once
// Moves leadership without a pause that clients notice: to the replica that has most before this broker stops, and back
// to the first of a partition's replicas once that one has caught up. Meanwhile this broker holds what clients ask, so
// that no record is taken that the successor lacks, and nobody is sent away before there is somewhere to go. A broker
// whose disk is full or hangs, or that cannot reach a working follower, gives up what it leads too. Shard thread only.
#include <functional>
#include <map>
#include <set>

#include "cloud-broker/cluster/detours.h"
#include "cloud-broker/cluster/peers.h"
#include "cloud-broker/cluster/replicas.h"

namespace edgelog::broker::cluster {

class Transfer {
 public:
  // `metadata` stays where it is, but for leave(): its leader serves no data.
  Transfer(Replicas& replicas, const Peers& peers, const Detours& detours, const Store& store, PartitionId metadata)
      : replicas_(replicas), peers_(peers), detours_(detours), store_(store), metadata_(metadata) {}

  // Hands over everything, then calls `done`; in any case after about a second. No client is answered any more: one
  // whose connection ends looks for the next leader at once.
  void leave(Instant now, std::function<void()> done);
  // Gives up these partitions where this broker leads them and their preferred replica is another one that can follow.
  void prefer(Instant now, const std::vector<PartitionId>& partitions);
  // Client requests wait.
  bool holds_requests() const { return leaving_ || (holds_ && moving()); }
  // K7: the handover is slow. Clients of this partition are refused, so that all others can be served.
  bool fences(const PartitionId& id) const { return !holds_requests() && draining_.contains(id); }
  void role_changed(Instant now, const PartitionId& id, const Replica& replica);

  void end_of_turn(Instant now);
  Instant deadline() const;

 private:
  bool moving() const { return !draining_.empty() || !moved_.empty(); }
  void hand_over_if_due(Instant now);
  std::vector<PartitionId> due_to_return(Instant now);
  void abandon(Instant now);
  void await_heirs(Instant now);
  bool can_lead(NodeId peer) const;
  NodeId bridge(const Replica& replica) const;
  void drain(Instant now, const PartitionId& id);
  NodeId steadiest(const Replica& replica) const;
  NodeId heir(const Replica& replica) const;
  bool hand_over(Instant now, const PartitionId& id);

  Replicas& replicas_;
  const Peers& peers_;
  const Detours& detours_;
  const Store& store_;
  const PartitionId metadata_;
  std::set<PartitionId> draining_;  // until the heir has all
  std::set<PartitionId> moved_;     // until it leads
  Instant begun_{}, hold_until_ = never, drained_by_ = never, moved_by_ = never;
  Instant check_at_{};                        // for partitions that others should lead
  std::map<PartitionId, Instant> return_at_;  // led here, but preferred elsewhere
  Instant retry_at_{};                        // after a handover that failed
  std::size_t tried_ = 0, arrived_ = 0;       // partitions of this handover
  bool holds_ = false;
  bool full_ = false;  // the disk, at the last look
  bool leaving_ = false;
  std::function<void()> left_;
};

}  // namespace edgelog::broker::cluster
