#pragma once
// The bucket's part in a restore. It is either the whole source, or it has the history that lies before the records
// in a backup file. Unless the restore takes over, it writes only below a new generation and removes nothing.
#include <memory>

#include "cli/backup/log_builder.h"
#include "cli/backup/rollbacks.h"
#include "common/bucket/open.h"

namespace edgelog::backup {

// What a backup says of its cluster, gathered while it is checked.
struct Outline {
  // The file holds a partition's records from `unbroken` to `end`. A broker may trim the tail while it is copied.
  struct Held {
    Offset start{0}, unbroken{-1}, end{-1};
  };
  broker::Controller controller{{}};
  broker::tier::Generation generation;
  std::map<broker::TierKey, Held> held;

  Status add_record(Bytes key, std::optional<Bytes> value);
  Status add(const Batches& frame);
  void add(const PartitionEnd& frame);
};

class BucketRestore {
 public:
  // `generation`: of the backup to restore; if it is empty, the cluster that was in use last.
  static Result<std::unique_ptr<BucketRestore>> from_bucket(const bucket::Settings& settings,
                                                            const std::string& generation);
  // Without `settings` the history is given up, and partitions begin where the file does.
  static Result<std::unique_ptr<BucketRestore>> behind_file(const std::optional<bucket::Settings>& settings,
                                                            Outline outline, Heading heading);

  const Heading& heading() const { return heading_; }
  std::int64_t local_bytes() const;  // that the bucket brings to the disk

  // Begins the new generation. With `take_over` it first stops the cluster that still uses the bucket, if there is one.
  Status prepare(bool take_over);
  // Builds the log from the bucket alone.
  Status build(LogBuilder& builder, const std::function<void(std::int64_t bytes)>& progress);
  // Take the place of the builder's own functions for the frames of a file.
  Status add(LogBuilder& builder, const Batches& frame);
  Status add(LogBuilder& builder, const PartitionEnd& frame);
  // Gives the builder the records of the generation and its histories.
  void finish(LogBuilder& builder) const;
  std::vector<std::string> report() const;

 private:
  Status adopt(FoundGeneration found);
  Status inherit();
  Status check_losses() const;
  std::vector<HistoryWish> wishes() const;
  bool is_tiered(const broker::TierKey& partition) const;
  const History* history_of(const broker::TierKey& partition) const;
  Status begin_partition(LogBuilder& builder, const broker::PartitionId& id);
  std::string name_of(const broker::TierKey& partition) const { return partition_name(outline_.controller, partition); }

  std::shared_ptr<bucket::Bucket> bucket_;
  bool has_file_ = false;
  Heading heading_;
  Outline outline_;
  std::vector<FoundGeneration> generations_;
  std::optional<broker::tier::Backup> backup_;  // To restore, or the newest that continues the file.
  broker::tier::Generation generation_;
  Histories histories_;
  Rollbacks rollbacks_;
  std::set<broker::PartitionId> begun_;
};

}  // namespace edgelog::backup
