#pragma once
// An object of batches: blocks that are compressed one by one, a footer that lists them, their times, and a size.
// The batches keep their bytes. docs/internals/formats.md, "Bucket", has the layout. Pure functions, for any thread.
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "cloud-broker/producers/transactions.h"
#include "cloud-broker/tier/block_times.h"
#include "cloud-broker/tier/bucket.h"
#include "cloud-broker/tier/manifest.h"

namespace edgelog::broker::tier {

// Whole batches as they stand in the log. They are all that it has in [base, end); the first may begin before `base`.
struct Run {
  Offset base, end;
  Buffer batches;
  std::vector<AbortedRange> aborted = {};  // that overlap it
  std::int64_t append_ms = -1;             // of its last batch, or later
};

struct Block {
  Offset base, end;
  std::uint64_t position = 0;  // in its object
  std::uint32_t stored_bytes = 0, bytes = 0;
  std::uint32_t crc = 0;  // of what is stored
  std::int64_t max_timestamp = -1, append_ms = -1;
  ByteRange range() const { return {position, stored_bytes}; }
  static void describe(auto& v, auto& m) {
    v.field(m.base);
    v.field(m.end);
    v.field(m.position);
    v.field(m.stored_bytes);
    v.field(m.bytes);
    v.field(m.crc);
    v.field(m.max_timestamp);
    v.field(m.append_ms);
  }
};

struct Footer {
  struct Aborted {
    ProducerId producer;
    Offset first, marker;
    static void describe(auto& v, auto& m) {
      v.field(m.producer);
      v.field(m.first);
      v.field(m.marker);
    }
  };
  std::string key;
  std::vector<Block> blocks;
  std::vector<Aborted> aborted;  // by first offset
  BlockTimes times = {};         // by block; none in objects of 0.7 and earlier
  // False only if this one of its blocks has no event in the period.
  bool may_meet(const Block& block, const sites::Period& period) const;
  // The aborted transactions that overlap [from, to), by first offset.
  std::vector<AbortedRange> aborted_between(Offset from, Offset to) const;
  static void describe(auto& v, auto& m) {
    v.field(m.key);
    v.field(m.blocks);
    v.field(m.aborted);
  }
};

class ObjectBuilder {
 public:
  ObjectBuilder(std::string key, Offset base, std::size_t expected_stored_bytes);
  // Makes a block of `run`, which begins at end(). Code::corrupt: a batch is not whole, or its checksum is wrong.
  Status add(const Run& run);
  Offset end() const { return entry_.end; }
  const Entry& entry() const { return entry_; }
  // The bytes to store. Afterwards entry() describes them.
  Buffer finish();

 private:
  Entry entry_;
  Footer footer_;
  Buffer stored_;
};

ByteRange footer_range(const Entry& object);
// `stored`: the bytes of footer_range(). Errors: corrupt, unsupported.
Result<Footer> decode_footer(const Entry& object, Bytes stored);
// The batches of a block, from the bytes of its range(). Errors: corrupt.
Result<Buffer> decode_block(const std::string& key, const Block& block, Bytes stored);

// A whole object in memory, which gives its blocks one by one.
class ObjectReader {
 public:
  static Result<ObjectReader> open(Entry object, Buffer stored);
  std::size_t blocks() const { return footer_.blocks.size(); }
  // What that block holds of the entry's offsets, from `from` on. It may be empty.
  Result<Run> run(std::size_t block, Offset from = Offset{0}) const;

 private:
  Entry entry_;
  Footer footer_;
  Buffer stored_;
};

// Of `batches`, which are whole: those with offsets at or after `from` that end at or before `to`.
Bytes batches_between(Bytes batches, Offset from, Offset to);

}  // namespace edgelog::broker::tier
