#pragma once
// Looks up when the records that a table read last had arrived.
#include "common/lake/iceberg/table.h"

namespace edgelog::lake {

using OffsetByPartition = std::map<std::int32_t, std::int64_t>;

// The earliest arrival_time of these rows. Nothing if one is not in the newest files.
// With a `topic_id`, only the files of that topic count.
Result<std::optional<std::int64_t>> earliest_arrival_ms(const Table& table, OffsetByPartition rows,
                                                        const std::optional<Uuid>& topic_id = {});

}  // namespace edgelog::lake
