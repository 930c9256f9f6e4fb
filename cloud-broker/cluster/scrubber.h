#pragma once
// Reads all replicated records in the background and checks them, so that damage is repaired while whole replicas
// exist. It only marks a partition as damaged; Replicas and Fetcher then copy it again. Shard thread only.
#include "cloud-broker/cluster/replicas.h"
#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker::cluster {

class Scrubber {
 public:
  // `bytes_per_second` 0: off.
  Scrubber(Replicas& replicas, port::Disk& disk, Instant now, std::int64_t bytes_per_second, std::uint64_t seed);

  void tick(Instant now);
  Instant deadline() const { return step_at_; }
  const Counter& bytes() const { return bytes_; }
  const Counter& passes() const { return passes_; }

 private:
  struct Cursor {
    Offset next{0};                    // to be checked
    Offset until{INT64_MAX};           // the log's end when its turn came
    disklog::FileCache::Key file = 0;  // that `position` is in
    std::uint64_t position = 0, truncations = 0;
  };

  void begin_pass(Instant now);
  void end_pass(Instant now);
  // Each returns the bytes that it read; 0: the partition is done; none: they are being loaded.
  std::optional<std::uint64_t> check(Replica& replica);
  std::optional<std::uint64_t> check(PartitionLog& log, const Segment& segment);
  bool loads(port::FileId file, const disklog::WalkPlan& plan);

  Replicas& replicas_;
  port::Disk& disk_;
  const std::int64_t bytes_per_second_;
  Prng prng_;
  Instant step_at_, begun_{};
  std::vector<PartitionId> left_;  // of this pass; the last one is being checked
  Cursor cursor_;
  std::shared_ptr<bool> loaded_;  // of the next step; none: not asked for
  Counter bytes_, passes_;
};

}  // namespace edgelog::broker::cluster
