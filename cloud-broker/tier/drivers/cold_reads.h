#pragma once
// Reads records that are only in the bucket. No call waits: each answers from the cache, or begins the downloads that
// it lacks and says so. The caller asks again when `wake` names the partition. Shard thread only.
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/tier/drivers/cache.h"

namespace edgelog::broker::tier {

struct ColdRead {
  ReadResult found;                   // no batches and `next` at `from`: not yet
  std::vector<AbortedRange> aborted;  // that overlap the batches, by first offset
};

struct ColdFetch {
  Offset from, limit;
  std::size_t bytes_max = 0;
  bool at_least_one = false;
  sites::Period period = {};  // If it has an end, the reader needs no other events.
};

class ColdReads {
 public:
  ColdReads(Environment& environment, std::function<void(const PartitionId&)> wake);

  // As Partition::read(), for an offset from log start to local start. The only error is KAFKA_STORAGE_ERROR.
  // Where the first blocks lie outside the period, it gives no batches, and `next` is behind those blocks.
  ColdRead read(const Partition& partition, const ColdFetch& fetch);
  // As the partition's own searches, among its records below local start. Nothing: not yet.
  std::optional<TimedOffset> offset_for_time(const Partition& partition, std::int64_t timestamp, Offset limit);
  std::optional<TimedOffset> max_timestamp(const Partition& partition, Offset limit);  // sets only the timestamp

  void tick();
  std::vector<std::string> problems() const;

 private:
  enum class Step : std::uint8_t { next, done, waits, failed };
  // Goes over the blocks that overlap [from, to), in order.
  struct Walk {
    PartitionId partition;
    Offset from, to;
    std::function<bool(Offset base, Offset end, std::int64_t max_timestamp)> enters;  // a page, an object or a block
    // Gets the block's batches in the range, which ends at `end` in it.
    std::function<Step(Bytes batches, const Footer& footer, Offset end)> visit;
    // Once set, blocks are no longer visited. So many more are loaded ahead.
    std::optional<int> ahead = {};
    bool reads_ahead = false;  // it goes on in that way where it would end
    bool sequential = false;   // it has met a block that was loaded ahead
    Step outcome = Step::done;
    sites::Period period = {};
    Offset passed = from;  // The blocks up to here lie outside the period.
  };

  Step walk(const Partition& partition, Walk& walk);
  bool walk_entries(Walk& walk, const Manifest& manifest, Offset to);
  bool walk_blocks(Walk& walk, const Footer& footer, Offset to);
  bool load_block(Walk& walk, const Footer& footer, const Block& block, Offset end);
  static bool pass_block(Walk& walk, const Block& block, Offset end);
  bool stop(Walk& walk, Step outcome);
  bool missing(Walk& walk, Offset base, Offset end, const std::string& overdue);
  Step fail(const PartitionId& partition, Offset base, Offset end, const std::string& why);

  Environment& environment_;
  std::function<void(const PartitionId&)> wake_;
  Cache cache_;
  record::Scratch scratch_;
  std::set<PartitionId> waiting_;
  struct Problem {
    std::string text;
    Instant until{};
  };
  std::map<PartitionId, Problem> problems_;
};

}  // namespace edgelog::broker::tier
