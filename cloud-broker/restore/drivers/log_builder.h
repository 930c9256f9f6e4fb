#pragma once
// Builds a broker's data directory from the frames of a backup. The broker is the only voter of every partition, as if
// it had always run alone, so others can join it as when a cluster grows.
#include <functional>
#include <memory>
#include <optional>

#include "cloud-broker/restore/archive.h"
#include "cloud-broker/restore/drivers/inventory.h"
#include "common/base/prng.h"

namespace edgelog::restore {

class LogBuilder {
 public:
  struct Machine {
    port::Disk& disk;                // an empty directory, which outlives the builder
    std::function<void()> run_disk;  // waits for one of its completions, and runs that
    NodeId node;
    WallMillis wall;
    std::uint64_t seed = 0;
  };
  LogBuilder(Heading heading, Machine machine)
      : heading_(std::move(heading)), machine_(std::move(machine)), node_(machine_.node), random_(machine_.seed) {}

  Status open();
  Status add(const Batches& frame);
  Status add(const PartitionEnd& frame);
  // Begins a partition at `base`. Its records from `start` up to there are in the bucket, and have these epochs.
  Status begin_behind(const broker::PartitionId& id, Offset start, Offset base,
                      std::span<const broker::disklog::EpochStart> epochs, Bytes producers);
  // Appends a record to the metadata, after the batches that a file has of it.
  Status add_metadata(broker::EncodedMetadata record);
  // finish() appends this record after all that the backup has.
  void add_last(broker::EncodedMetadata record) { last_records_.push_back(std::move(record)); }
  // The broker names the groups that are ahead of what they wrote.
  void set_rewind(std::optional<broker::Rewind> rewind) { rewind_ = std::move(rewind); }
  // finish() appends a tombstone for each key with this prefix, in the first partition of a compacted topic.
  void remove_keys(std::string topic, std::string prefix) { removal_ = {std::move(topic), std::move(prefix)}; }
  std::int64_t removed_keys() const { return removal_.count; }
  // finish() calls it once every partition exists and has its new epoch. It may read the log, and append to it.
  using LastStep = std::function<Status(broker::Store&, const Inventory&)>;
  void before_closing(LastStep step) { last_step_ = std::move(step); }
  // Makes the directory durable. Its epochs and producer ids continue above those of `replaced`, if that is known.
  Result<Inventory> finish(const std::optional<Inventory>& replaced);

 private:
  Result<broker::Partition*> partition(const broker::PartitionId& id);
  Status begin_at(broker::Partition& partition, Offset base, Offset start = Offset{INT64_MAX});
  Status append_metadata(const broker::MetadataRecord& record);
  Status fence_producers(broker::Partition& coordinator_log);
  Status append_tombstones(broker::Partition& table);
  Status lead_all(const Inventory& inventory, LeaderEpoch epoch);
  // Starts something, and runs the disk until it calls back.
  Status await(const std::function<void(std::function<void()>)>& start);
  Status flush();
  Status close();

  const Heading heading_;
  const Machine machine_;
  const NodeId node_;
  Prng random_;
  std::unique_ptr<broker::Store> store_;
  std::optional<Error> failure_;
  Offset segment_{-1};  // of the latest frame of the partition under way
  bool begun_ = false;  // that partition
  std::vector<broker::EncodedMetadata> last_records_;
  std::optional<broker::Rewind> rewind_;
  LastStep last_step_ = [](broker::Store&, const Inventory&) { return Status(Ok{}); };
  struct {
    std::string topic, prefix;
    std::int64_t count = 0;
  } removal_;
  std::size_t unflushed_ = 0;
};

}  // namespace edgelog::restore
