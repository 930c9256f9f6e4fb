#pragma once
// Makes a replica continue where its history in the bucket ends, as Raft installs a snapshot (T9). A tiered partition
// begins again behind the manifest; the copy of a compacted one is downloaded. The replica is left as an observer.
// It keeps itself alive until it is done. Shard thread only.
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "cloud-broker/partition/store.h"
#include "cloud-broker/tier/drivers/lookups.h"
#include "cloud-broker/tier/object.h"

namespace edgelog::broker::tier {

// Whether the replica lacks records of the manifest, and has none that contradict it.
bool is_behind(const Partition& replica, const Manifest& manifest);

// The partition's newest intact manifest in these folders, with its pages opened if it is of a compacted log. If the
// bucket has none, it is a stand-in that goes by `tier`. Nothing: the partition has uploaded nothing.
void find_newest_manifest(Bucket& bucket, const Tier& tier, Keys folders, Bucket::Done<std::optional<Manifest>> done);

class CatchUp : public std::enable_shared_from_this<CatchUp> {
 public:
  struct Order {
    PartitionId partition;
    Manifest manifest;
    bool whole = false;
    std::vector<NodeId> voters;                      // for the markers of its epochs
    std::function<void(const Entry&)> on_loss = {};  // It gets each object or page of a compacted log that is lost.
  };
  // `done` is called once all is durable. After a failure the replica may hold a part, and is still behind.
  static void start(Bucket& bucket, Store& store, Order order, Bucket::Done<Ok> done);
  CatchUp(Bucket& bucket, Store& store, Order order, Bucket::Done<Ok> done)
      : bucket_(bucket), store_(store), order_(std::move(order)), done_(std::move(done)) {}

 private:
  using Runs = std::vector<Run>;
  void restart_at(Offset base, std::function<void(Partition&)> then);
  void begin_behind(const Buffer& producers);
  void download(std::size_t entry);
  void take_runs(std::size_t entry, const std::shared_ptr<Runs>& runs);
  Status append_run(Partition& partition, const Run& run) const;
  void finish();

  Bucket& bucket_;
  Store& store_;
  const Order order_;
  const Bucket::Done<Ok> done_;
  bool restarted_ = false;
  int damaged_downloads_ = 0;  // in a row
};

}  // namespace edgelog::broker::tier
