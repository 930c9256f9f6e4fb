#pragma once
// Gives replicas that lost data their votes back where no leader can (cloud-broker/raft, R8): by itself if nothing can
// be lost, otherwise only after `edgelog-broker recover together`. Shard thread only.
#include "cloud-broker/cluster/assignments.h"
#include "cloud-broker/cluster/replicas.h"
#include "cloud-broker/tier/replacement.h"
#include "common/port/disk.h"

namespace edgelog::broker::cluster {

// Stores the operator's consent in a data directory. It holds until every replica there has its vote back.
Status consent_to_loss(port::Disk& disk);
Status forget_consent(port::Disk& disk);  // waits for the disk

class Salvager {
 public:
  using Name = std::function<std::string(const PartitionId&)>;
  using CaughtUp = std::function<bool(const PartitionId&, const tier::Replacement&)>;
  Salvager(Replicas& replicas, const Assignments& assignments, port::Disk& disk, Name name, CaughtUp caught_up);

  // K22: meanwhile every replica is opened as an observer.
  bool consented() const { return consented_; }
  // `knows_topics`: all committed metadata is applied.
  void tick(Instant now, bool knows_topics);
  // Partitions that wait for the consent.
  const std::vector<PartitionId>& stranded() const { return stranded_; }

 private:
  void consider(Instant now, Replica& replica, bool knows_topics);
  void lower_floor(Instant now, const Replica& replica, bool knows_topics);
  bool has_all_of_bucket(const PartitionId& id, const std::vector<NodeId>& voters);
  void withdraw_consent();

  Replicas& replicas_;
  const Assignments& assignments_;
  port::Disk& disk_;
  Name name_;
  CaughtUp caught_up_;
  bool consented_;
  Instant tick_at_{};
  std::vector<PartitionId> stranded_;
};

}  // namespace edgelog::broker::cluster
