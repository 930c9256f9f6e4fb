#pragma once
// The index of one segment: its file, and the newest chunk in memory. It covers the segment from its beginning up to
// end(). Shard thread only.
#include <string>

#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/sites/chunk.h"
#include "cloud-broker/sites/warm_reads.h"

namespace edgelog::broker::site_index {

// A larger batch is neither unpacked nor served here. It is left to an ordinary read.
inline constexpr std::uint64_t indexed_batch_bytes_max = 2 << 20;

class SegmentSites {
 public:
  SegmentSites(port::Disk& disk, const PartitionLog& log, const Segment& segment);

  bool is_behind(const PartitionLog& log, const Segment& segment) const;
  // Does about a millisecond of work towards covering the segment. False: it got no further, because it waits for
  // `reads`, or because the segment cannot be read or the index written.
  bool extend(PartitionLog& log, const Segment& segment, WarmReads& reads, record::Scratch& scratch);
  Offset end() const { return end_; }

  // The first chunk that ends after `from`, which is below end().
  const Chunk& chunk_at(Offset from) const;
  // Sets `hits` to the batches with these sorted tags in the first chunk that ends after `from`, which is below end().
  // Returns the chunk's end. Nothing: it waits for `reads`, or the file was damaged and is discarded.
  std::optional<Offset> find(Offset from, std::span<const sites::Tag> tags, WarmReads& reads, std::vector<Hit>& hits);
  // Removes the file, and begins again.
  void discard();

 private:
  // False: it waits for `reads`.
  bool load(port::FileId segment_file, const Segment& segment, WarmReads& reads);
  std::optional<Directory> read_directory(port::FileId file, WarmReads& reads) const;
  bool add_batches(Bytes window, const PartitionLog& log, const Segment& segment, record::Scratch& scratch);
  Status store_open_chunk();

  port::Disk& disk_;
  const std::string path_;
  const Offset base_;
  bool loaded_ = false;
  Directory directory_;  // Its last batch is that of `open_`, if that has any.
  OpenChunk open_;
  std::uint64_t position_ = 0;  // of the next batch
  Offset end_;
};

}  // namespace edgelog::broker::site_index
