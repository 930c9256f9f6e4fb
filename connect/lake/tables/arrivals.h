#pragma once
// Looks up when the records that a table read last had arrived.
#include "common/lake/iceberg/table.h"

namespace edgelog::lake {

using OffsetByPartition = std::map<std::int32_t, std::int64_t>;

// The earliest arrival_time of these rows. Nothing if one is not in the newest files, or a file cannot be read.
std::optional<std::int64_t> earliest_arrival_ms(const Table& table, OffsetByPartition rows);

}  // namespace edgelog::lake
