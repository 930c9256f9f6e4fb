#pragma once
// What has been taken back, although the log or a lake may still hold it: undone imports, and the places of erased
// events. Every reader asks here, whether its record comes from the broker, from a tail in memory or from the lake.
//
//   if (*taken_back.may_have(topic, bounds_of_a_batch)) skip each record for which taken_back.has(topic, place)
//
// It reads the imports once, when it first needs them, and follows the places. Copies share both. Any thread.
#include <memory>

#include "ops/kafka/undone.h"

namespace edgelog::ops {

// Where a record was stored, and by whom.
struct RecordPlace {
  PartitionIndex partition;
  std::int64_t offset = 0, time_ms = 0;
  ProducerId producer{-1};
};

// The least and the greatest values in a batch of the log, or in a row group of the lake.
struct RecordBounds {
  std::pair<std::int64_t, std::int64_t> partitions, offsets, producers;
};

class TakenBack {
 public:
  // This one has nothing, and asks nobody.
  TakenBack() = default;
  explicit TakenBack(const ClusterOptions& login);

  // False if it has none of these records. It fails if the list cannot be read.
  Result<bool> may_have(std::string_view topic, const RecordBounds& bounds) const;
  // Only for a record within bounds for which may_have() was true.
  bool has(std::string_view topic, const RecordPlace& place) const;

 private:
  struct List;
  std::shared_ptr<List> list_;
};

}  // namespace edgelog::ops
