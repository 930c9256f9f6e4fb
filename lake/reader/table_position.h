#pragma once
// Holds a table's position in one partition against the log, as the lake's writer will. So a reader is right about a
// restore before the writer has noticed it.
#include "lake/iceberg/metadata.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops {

struct PartitionInLog {
  std::string topic;
  Range range;
  LeaderEpoch epoch;
};

// If the log has gone back behind the position, this takes the position back too, and adds to `lost`. It fails
// if the log does not answer.
Status follow_restore(Cluster& cluster, const PartitionInLog& log, lake::Position& position,
                      std::vector<lake::LostRows>& lost);
// All rows of a partition that a restore has removed.
lake::LostRows rows_of_removed(std::int32_t partition, const lake::Position& position);
// Whether the log has the table's records below the position, as far as it reaches back. False if it does not answer.
bool log_continues(Cluster& cluster, const PartitionInLog& log, const lake::Position& position);

}  // namespace edgelog::ops
