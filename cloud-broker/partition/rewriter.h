#pragma once
// Decides what compaction keeps of each batch (KIP-58), and builds the bytes of one new segment from that. Offsets stay
// what they are. It touches no file. Shard thread only.
#include <map>
#include <string>
#include <utility>

#include "cloud-broker/partition/partition_log.h"
#include "common/record/builder.h"
#include "common/record/check.h"

namespace edgelog::broker {

using LatestOffsets = std::map<std::string, Offset, std::less<>>;  // by record key

inline constexpr std::size_t compacted_plain_bytes_max = 256U << 20;  // of one batch, decompressed

class Rewriter {
 public:
  Rewriter(const PartitionLog& log, const LatestOffsets& latest, CompactedTransactions& transactions,
           StoreContext& context, Offset base)
      : log_(log), latest_(latest), transactions_(transactions), context_(context), index_(base) {}

  // The next batch of the old segments.
  void take(const record::BatchHeader& header, Bytes batch, WallMillis wall);
  // Instead of take(): drops the records of a batch that ends at or before `start`, and keeps all others as they are.
  void take_from(Offset start, const record::BatchHeader& header, Bytes batch);
  // What was kept since the previous call. It ends at size().
  Buffer output() { return std::exchange(out_, {}); }
  std::uint64_t size() const { return size_; }
  const disklog::SegmentIndex& index() const { return index_; }

 private:
  bool stays(const record::RecordView& record, Offset at, bool past_horizon) const;
  void take_marker(const record::BatchHeader& header, Bytes batch);
  void keep_if_needed(const record::BatchHeader& header, Bytes batch);
  void rewrite(const record::BatchHeader& header, record::RecordReader reader, bool past, bool tombstones);
  std::int64_t delete_horizon() const;
  bool horizon_passed(const record::BatchHeader& header) const;
  void put(Bytes batch);

  const PartitionLog& log_;
  const LatestOffsets& latest_;
  CompactedTransactions& transactions_;
  StoreContext& context_;
  disklog::SegmentIndex index_;
  WallMillis wall_;
  record::BatchBuilder builder_;
  record::Compressor compressor_;
  Buffer out_;
  std::uint64_t size_ = 0;
};

}  // namespace edgelog::broker
