#pragma once
// Reads events by offset, without a consumer group. Checks each batch's CRC, and leaves out fences, transaction markers
// and the records of aborted transactions.
#include "cli/kafka/cluster.h"
#include "cli/model/event.h"

namespace edgelog::cli {

// The offsets [from, to) of a partition.
struct Range {
  PartitionIndex partition;
  std::int64_t from = 0, to = 0;

  std::int64_t size() const { return std::max<std::int64_t>(0, to - from); }
};

class Reader {
 public:
  using Visit = std::function<bool(const EventView&)>;            // false: stop after this event
  enum class Isolation : std::int8_t { uncommitted, committed };  // uncommitted: open and aborted transactions too
  explicit Reader(Cluster& cluster, Isolation isolation = Isolation::committed)
      : cluster_(cluster), isolation_(isolation) {}

  // Fetches once and moves `range.from` behind what was read. Without an error it always moves.
  Status read_some(const std::string& topic, Range& range, const Visit& visit, std::int64_t bytes_max = 1 << 20);

 private:
  Status skip_deleted(const std::string& topic, Range& range);
  Result<bool> read_batch(Bytes batch, const record::BatchHeader& header, Range& range, const Visit& visit);

  Cluster& cluster_;
  const Isolation isolation_;
  record::Scratch scratch_;
};

}  // namespace edgelog::cli
