#pragma once
// Copies a consistent cut of all partitions from running brokers (docs/internals/decisions/backup.md): a transaction
// that has committed has all its records in it, and no committed offset lies beyond a partition's end.
#include <functional>
#include <map>
#include <set>
#include <string>

#include "cli/backup/archive_file.h"
#include "common/wire/backup.h"
#include "ops/kafka/cluster.h"

namespace edgelog::backup {

class Cut {
 public:
  explicit Cut(ops::Cluster& cluster) : cluster_(cluster) {}

  // Fixes the ends. It waits for partitions without a leader until the timeout, and then leaves them out.
  Result<Heading> take();
  // `progress` gets the name of the partition that is being copied.
  Status copy(ArchiveWriter& archive, const std::function<void(const std::string&)>& progress);
  // Lets the brokers compact again, which they would otherwise do after two minutes.
  void finish();

  std::size_t partitions() const { return ends_.size(); }
  std::int64_t bytes() const;                                           // an estimate
  const std::vector<std::string>& offline() const { return offline_; }  // the partitions that are left out
  // After copy(): the number of events of each topic that are no longer on the disks.
  const std::map<std::string, std::int64_t>& only_in_bucket() const { return only_in_bucket_; }

 private:
  using Step = wire::BackupRequest::Step;
  using Ends = std::map<broker::PartitionId, wire::BackupResponse::Partition>;

  Status attempt();
  Status fix_ends();
  Result<Ends> read_ends();
  Result<wire::BackupResponse> ask(NodeId node, const wire::BackupRequest& request, const std::string& subject);
  void tell_all(Step step);
  Status copy_partition(const broker::PartitionId& id, ArchiveWriter& archive, const std::function<void()>& progress);
  std::string name_of(const broker::PartitionId& id) const;

  ops::Cluster& cluster_;
  std::int64_t number_ = 0;
  std::vector<NodeId> nodes_;
  std::map<Uuid, std::string> topics_;
  std::vector<broker::PartitionId> wanted_;
  Ends ends_;
  std::set<Uuid> compacted_;  // Their gaps are not in the bucket.
  bool leaves_out_ = false;
  std::vector<std::string> offline_;
  std::map<std::string, std::int64_t> only_in_bucket_;
  std::vector<wire::BackupResponse::Span> skipped_;  // as the controller tells it
  WallMillis at_;
  Instant renewed_{};
};

}  // namespace edgelog::backup
