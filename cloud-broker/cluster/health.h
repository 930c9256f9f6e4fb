#pragma once
// Which replicas are out of sync, and how much they lack. Twice a second each broker surveys the partitions that it
// leads and tells the others, so that all give clients the same in-sync replicas. This serves operators only: no commit
// and no election depends on it. Shard thread only; any thread may read the metrics.
#include <map>
#include <set>
#include <utility>

#include "cloud-broker/cluster/peers.h"
#include "cloud-broker/cluster/replicas.h"

namespace edgelog::broker::cluster {

struct HealthMetrics {
  struct Peer {
    Gauge up, unreachable_seconds, round_trip_ns;
    Gauge lag_bytes;  // in partitions that this broker leads
    Gauge removed;    // 1: the others mean nothing
  };
  Gauge led, leaderless, under_replicated;  // partitions
  Gauge lagging, lag_bytes;                 // this broker's own replicas, as their leaders report them
  std::map<NodeId, Peer> peers;             // its keys never change
};

class Health {
 public:
  Health(Replicas& replicas, Peers& peers);

  void tick(Instant now);
  Instant deadline() const { return survey_at_; }
  void reported(Instant now, NodeId leader, const LagRequest& request);

  bool in_sync(const PartitionId& partition, NodeId leader, NodeId follower) const;
  // By follower: in how many of the partitions that this broker leads it is out of sync.
  const std::map<NodeId, std::size_t>& out_of_sync() const { return out_of_sync_; }
  // Partitions that have had no working leader for longer than an election takes.
  const std::vector<PartitionId>& unavailable() const { return unavailable_; }
  const HealthMetrics& metrics() const { return metrics_; }

 private:
  struct Report {
    Instant at;
    std::set<std::pair<PartitionId, NodeId>> lagging;
    std::int64_t own_replicas = 0, own_bytes = 0;  // what concerns this broker
  };
  struct Survey {
    LagRequest lags;
    std::map<NodeId, std::int64_t> bytes;  // that each follower lacks
  };

  void survey_partitions(Instant now, Survey& survey);
  // True: all followers have everything, so nothing changes until the replica is touched.
  bool survey_followers(Instant now, Replica& replica, Survey& survey) const;
  void publish(Instant now, Survey& survey);
  void sum_reports();

  Replicas& replicas_;
  Peers& peers_;
  Instant survey_at_{};
  std::map<PartitionId, Instant> watched_;  // all but idle ones, and when each last had a working leader
  std::vector<PartitionId> unavailable_;
  std::map<NodeId, Report> reports_;  // by leader, this broker included
  std::map<NodeId, std::size_t> out_of_sync_;
  HealthMetrics metrics_;
};

}  // namespace edgelog::broker::cluster
