#pragma once
// What a backup file holds, gathered while it is checked. Pure.
#include <map>

#include "cloud-broker/restore/archive.h"
#include "cloud-broker/tier/snapshot.h"

namespace edgelog::restore {

// The offsets [from, to) were written in this epoch.
struct EpochRun {
  LeaderEpoch epoch;
  Offset from, to;
};
using EpochRuns = std::vector<EpochRun>;

struct Outline {
  // The partition's log reached from `start` to `end`, and the file has its records from `unbroken` on. The earlier
  // ones were only in the bucket.
  struct Held {
    Offset start{0}, unbroken{-1}, end{-1};
    std::int64_t append_ms = -1;  // of the first segment
    Offset first() const { return std::max(start, unbroken); }
  };
  Heading heading;
  broker::tier::Snapshot metadata;
  std::map<broker::TierKey, Held> held;           // A partition that was offline is absent.
  std::map<PartitionIndex, Buffer> coordinators;  // the batches of the transaction coordinators' log
  std::map<broker::TierKey, EpochRuns> epochs;    // of the file's batches

  // Takes the file's frames in order. Errors: corrupt, unsupported.
  Status add(const Frame& frame);
  bool was_tiered(const Uuid& id) const;  // of a topic
};

inline broker::TierKey key_of(const broker::PartitionId& id) { return {id.topic, id.index}; }

}  // namespace edgelog::restore
