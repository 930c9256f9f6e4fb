#pragma once
// The invariants T1 to T6 of cloud-broker/tier/README.md. It reads the bucket's true contents, whatever its faults.
#include <map>
#include <set>
#include <span>
#include <string>

#include "cloud-broker/tier/object.h"
#include "common/wire/fetch.h"
#include "tests/sim/cluster/checker.h"
#include "tests/sim/cluster/sim_bucket.h"

namespace edgelog::sim::cluster {

class TierChecker {
 public:
  using Nodes = std::span<const std::unique_ptr<Node>>;
  using Fetched = wire::FetchResponse::Topic::Partition;

  TierChecker(Checker& checker, SimBucket& bucket);
  void observe(Node& node);  // after Checker::observe()
  // The highest log start that any replica has had.
  Offset log_start(const PartitionId& partition) { return seen_[partition].log_start; }
  void fetched(const PartitionId& partition, Offset from, const Fetched& answer);
  void found_by_time(const PartitionId& partition, std::int64_t timestamp, Offset found);
  // Empty once everything is uploaded, trimmed and swept.
  std::string unfinished(Nodes nodes);
  std::set<Uuid> deleted_topics;  // whose deletion was asked for

 private:
  struct Seen {
    Offset log_start{0}, stable{0};
    edgelog::broker::Tier tier;                     // the latest that is committed
    std::map<std::int64_t, std::string> manifests;  // by version
    std::optional<Offset> goal;                     // of a log that still grows: its end when unfinished() first looked
    std::optional<std::int64_t> goal_version;       // the first that reached it
    std::set<std::string> named;                    // by `tier`
  };
  bool may_be_deleted(const PartitionId& partition, Offset offset);  // by request, or by retention
  void watch_replica(Node& node, edgelog::broker::Partition& partition);
  void take_commit(const PartitionId& partition, const edgelog::broker::Tier& tier);
  std::vector<tier::Entry> objects_of(const std::string& manifest, std::set<std::string>& named);
  void check_object(const PartitionId& partition, const tier::Entry& object, bool whole);
  Offset check_batches(const PartitionId& partition, Offset from, Bytes batches);
  void removing(const std::string& key);
  void read_newest_backups();
  std::string unfinished(Node& node, edgelog::broker::Partition& partition);

  Checker& checker_;
  SimBucket& bucket_;
  WallMillis wall_;
  std::map<PartitionId, Seen> seen_;
  std::set<std::string> backups_, backed_up_;  // the newest of each generation, and all that they name
  std::map<int, Offset> applied_;              // of the metadata, by machine
};

}  // namespace edgelog::sim::cluster
