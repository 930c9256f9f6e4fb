#pragma once
// What the simulator `tiered` adds to a cluster: a faulty bucket, small limits for the tier, and a consumer that reads
// the history again and again.
#include <vector>

#include "common/wire/create_topics.h"
#include "tests/sim/cluster/tier_checker.h"
#include "tests/sim/cluster/transactor.h"

namespace edgelog::sim::cluster {

class Tiering {
 public:
  Tiering(ClientWorld world, TierChecker::Nodes nodes);
  // For a topic that is to be tiered.
  std::vector<wire::CreateTopicsRequest::Topic::Config> topic_configs();
  void read(const Uuid& events);  // begins to read that topic
  void calm();
  TierChecker& checker() { return checker_; }
  const SimBucket& bucket() const { return bucket_; }
  // Whether a consumer has read a whole partition, from its log start, since calm().
  bool has_read_all() const { return whole_reads_ > 0; }

 private:
  void change_weather();
  void fetch();
  void search();
  void next_partition();

  ClientWorld world_;
  SimBucket bucket_{world_.events, world_.net, world_.random};
  TierChecker checker_{world_.checker, bucket_};
  Caller caller_{world_.events, world_.net, world_.random};
  bool faulty_ = true, from_start_ = false;
  PartitionId partition_;
  Offset next_{0};
  int leader_ = 0, whole_reads_ = 0;
};

}  // namespace edgelog::sim::cluster
