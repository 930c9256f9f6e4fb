#pragma once
// How much time and how many bytes a segment may hold, so that deleting whole segments keeps a topic's retention to a
// tenth (docs/internals/decisions/retention.md). Pure functions.
#include <cstdint>
#include <optional>

#include "cloud-broker/log/names.h"
#include "cloud-broker/partition/settings.h"
#include "common/base/ids.h"

namespace edgelog::broker {

// The length of the periods at whose ends segments roll. None: only segment.ms limits a segment's time.
std::optional<std::int64_t> segment_period_ms(const TopicSettings& settings);

// Whether two times of appending belong into one segment. Each partition's periods begin at a time of their own, which
// its id decides, so partitions roll one after another while the replicas of one partition roll alike.
bool same_period(const TopicSettings& settings, const PartitionId& partition, std::int64_t one_ms,
                 std::int64_t other_ms);

// The size at which a segment rolls. A batch may be larger, up to segment.bytes, and then has a segment to itself.
std::uint64_t segment_bytes_limit(const TopicSettings& settings);

}  // namespace edgelog::broker
