#pragma once
// One pass of compaction over a partition's closed segments, in small steps so that the loop keeps serving. It collects
// the latest offset of each key, then rewrites neighbours that fit into one segment. The log may change between steps:
// the pass is abandoned if that takes away a segment that it needs. Shard thread only.
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "cloud-broker/partition/rewriter.h"

namespace edgelog::broker {

class CompactionPass {
 public:
  // `end`: from PartitionLog::compaction_due().
  CompactionPass(StoreContext& context, PartitionLog& log, Offset end);
  // `from`: from PartitionLog::shedding_due(). Copies only the oldest segment, and drops only what lies below log
  // start.
  CompactionPass(StoreContext& context, PartitionLog& log, disklog::SegmentIndex::Place from);
  CompactionPass(const CompactionPass&) = delete;
  CompactionPass& operator=(const CompactionPass&) = delete;

  // Reads about `budget` bytes and subtracts them; all of it is gone if the pass waits for the disk. False: it is over.
  bool step(std::uint64_t& budget, WallMillis wall);
  // Deletes the unfinished file. Finished ones still replace their segments.
  void abandon();
  // Whether a finished file of any pass has yet to replace its segments.
  static bool awaits_sync(const PartitionLog& log) { return log.compacting_ > 0; }

 private:
  enum class Phase : std::uint8_t { collecting, rewriting, releasing };
  using Group = std::vector<disklog::SegmentInfo>;                             // neighbours that become one segment
  using Visit = std::function<bool(const record::BatchHeader&, Bytes batch)>;  // false: no more for now
  struct Cursor {
    disklog::FileCache::Key file = 0;
    std::uint64_t position = 0;
    Offset next;
  };
  struct Output {
    disklog::SegmentInfo info;
    disklog::FileCache::Key file = 0;
    std::size_t inputs_done = 0;
  };

  bool applies() const;
  Status collect(std::uint64_t& budget);
  bool note_keys(const record::BatchHeader& header, Bytes batch);
  void plan_groups();
  Status rewrite(std::uint64_t& budget, WallMillis wall);
  Status begin_output(const Group& group);
  Status write_output();
  Status end_output(const Group& group);
  Result<port::FileId> output_file(port::OpenMode mode);
  Result<bool> scan(const Segment& segment, std::uint64_t& budget, const Visit& visit);  // true: it reached the end
  bool loads(port::FileId file, std::uint64_t end, std::uint64_t bytes);
  void failed(const Error& error);

  StoreContext& context_;
  PartitionLog& log_;
  const std::function<bool()> removed_;  // then `log_` may be gone
  const std::uint64_t truncations_;
  const Offset end_;
  std::optional<Offset> shed_below_;
  std::optional<Offset> split_at_;  // the new segment begins there, inside the old one
  Phase phase_ = Phase::collecting;
  CompactedTransactions transactions_;
  LatestOffsets latest_;
  std::size_t key_bytes_ = 0;
  Offset through_;  // `latest_` covers the uncompacted records below it
  std::deque<Group> groups_;
  Cursor cursor_;
  std::shared_ptr<bool> loaded_;  // set while the next bytes are read in the background
  std::optional<Output> output_;  // of the first group
  std::optional<Rewriter> rewriter_;
  Buffer batch_;
};

}  // namespace edgelog::broker
