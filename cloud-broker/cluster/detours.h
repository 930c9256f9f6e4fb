#pragma once
// When only the link between two brokers fails, a third one reaches both. This broker asks it about the one that it has
// lost, so that clients still learn of that broker and its partitions. Shard thread only.
#include <map>
#include <optional>

#include "cloud-broker/cluster/peers.h"
#include "cloud-broker/server/cluster_view.h"

namespace edgelog::broker::cluster {

class Detours {
 public:
  struct Detour {
    NodeId via;
    Member member;
    std::map<PartitionId, LeaderEpoch> leads;
    Instant until;
  };
  Detours(Peers& peers, const Timer& timer) : peers_(peers), timer_(timer) {}

  void tick();
  // By the broker that only others reach.
  const std::map<NodeId, Detour>& all() const { return detours_; }
  std::optional<Leader> leader(const PartitionId& partition) const;

  // The third broker's side. The caller adds what `lost` leads.
  ReachResponse asked(NodeId by, NodeId lost);
  // The peer cannot reach a broker that this one reaches, so it is a poor leader.
  bool partly_cut_off(NodeId peer) const;

 private:
  void ask(NodeId via, NodeId lost);

  Peers& peers_;
  const Timer& timer_;
  Instant ask_at_{};
  std::map<NodeId, Detour> detours_;
  std::map<NodeId, Instant> cut_off_until_;
};

}  // namespace edgelog::broker::cluster
