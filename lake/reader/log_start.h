#pragma once
// Finds out until when the log has deleted a topic's events.
#include "lake/reader/table_position.h"

namespace edgelog::ops {

Result<std::vector<PartitionInLog>> read_partitions(Cluster& cluster, const std::string& topic);
// Nothing if the range is empty, or the log does not answer.
std::optional<std::int64_t> first_timestamp_ms(Cluster& cluster, const std::string& topic, const Range& in_log);
// The log has every event that arrived from this time on. It is 0 if the log has deleted nothing.
std::int64_t log_complete_since_ms(Cluster& cluster, const std::vector<PartitionInLog>& partitions);

}  // namespace edgelog::ops
