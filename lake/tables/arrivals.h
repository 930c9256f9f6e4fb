#pragma once
// Looks up when the records that a table read last had arrived.
#include "lake/iceberg/table.h"

namespace edgelog::lake {

using OffsetByPartition = std::map<std::int32_t, std::int64_t>;

// The arrival_time of each of these rows, by its partition. It leaves out those that are not in the newest files, and
// stops at a file that cannot be read.
std::map<std::int32_t, std::int64_t> arrival_times_ms(const Table& table, OffsetByPartition rows);

}  // namespace edgelog::lake
