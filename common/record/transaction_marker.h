#pragma once
// The control batch that commits or aborts a producer's transaction in one partition (KIP-98).
#include <optional>

#include "common/record/batch.h"

namespace edgelog::record {

struct TransactionMarker {
  ProducerId producer;
  ProducerEpoch epoch;
  bool commit = false;
  // Leader epoch and offset of the coordinator's Prepare record; the offset is in the record header `edgelog.decision`,
  // and -1 for an operator's abort. The pair grows with each transaction of a producer, even if a disaster recovery
  // has cut the coordinator's log. So a partition recognises a repeated marker.
  LeaderEpoch coordinator_epoch{-1};
  Offset decision{-1};
  bool operator==(const TransactionMarker&) const = default;
};

Buffer marker_batch(const TransactionMarker& marker, std::int64_t timestamp_ms, Compressor& compressor);
// Nothing if `batch` is damaged or is no transaction marker.
std::optional<TransactionMarker> parse_marker(Bytes batch);

}  // namespace edgelog::record
