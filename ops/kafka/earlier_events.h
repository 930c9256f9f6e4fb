#pragma once
// Where a Scan gets the events that the log no longer has. lake/reader implements it.
#include <deque>

#include "ops/kafka/reader.h"

namespace edgelog::ops {

struct Search;

class EarlierEvents {
 public:
  struct Step {
    std::deque<Event> found;
    std::optional<std::int64_t> reached_ms;  // About the time at which the rest of the range begins.
  };

  virtual ~EarlierEvents() = default;

  // It answers for the offsets below this one.
  virtual std::int64_t end(PartitionIndex partition) const = 0;
  // A time before which all events of the partition arrived, if that is known without reading.
  virtual std::optional<std::int64_t> ended_ms(PartitionIndex partition) const = 0;
  // Takes a part off the range, at the end where the search begins, and returns its matches in the search's order.
  // They hold about `bytes_max` at most. After an error the range is unchanged.
  virtual Result<Step> read_some(const Search& search, Range& range, std::size_t bytes_max) const = 0;
  // Whether read_some() gives this record of the log too, under the offset that it had before a restore.
  virtual bool repeats(const EventView& event) = 0;
  // Moves end() up to where retention has moved the log's start.
  virtual Status renew(Cluster& cluster) = 0;
};

}  // namespace edgelog::ops
