#include "cloud-broker/partition/segment_limits.h"

#include <algorithm>

#include "common/base/bytes.h"

namespace edgelog::broker {

namespace {

constexpr std::int64_t slack_ms_min = 60'000;
constexpr std::int64_t deletion_ms_max = 40'000;  // one interval of maintenance, and the checkpoint that follows
constexpr std::int64_t derived_bytes_min = 32 << 10;

// Multiples of the golden ratio spread the partitions of a topic evenly, however many there are.
std::int64_t period_shift_ms(const PartitionId& partition, std::int64_t period_ms) {
  constexpr std::uint32_t golden_ratio = 2'654'435'769;
  const std::uint32_t fraction = load_big<std::uint32_t>(partition.topic.data()) +
                                 static_cast<std::uint32_t>(partition.index.value()) * golden_ratio;
  return (period_ms >> 10) * static_cast<std::int64_t>(fraction >> 22);
}

// The retention that deletes segments from this disk; negative: none.
std::int64_t shorter_retention(std::int64_t whole, std::int64_t local) {
  return whole < 0 || local < 0 ? std::max(whole, local) : std::min(whole, local);
}

}  // namespace

std::optional<std::int64_t> segment_period_ms(const TopicSettings& settings) {
  const std::int64_t retention_ms = shorter_retention(settings.retention_ms, settings.local_retention_ms);
  if (!settings.derives_segment_ms || !settings.cleanup_delete || retention_ms < 0) return std::nullopt;
  return std::min(std::max(retention_ms / 10, slack_ms_min) - deletion_ms_max, settings.segment_ms);
}

bool same_period(const TopicSettings& settings, const PartitionId& partition, std::int64_t one_ms,
                 std::int64_t other_ms) {
  const auto period_ms = one_ms != other_ms ? segment_period_ms(settings) : std::nullopt;
  if (!period_ms) return true;
  const std::int64_t shift_ms = period_shift_ms(partition, *period_ms);
  return (one_ms + shift_ms) / *period_ms == (other_ms + shift_ms) / *period_ms;
}

// A partition exceeds retention.bytes by less than two segments: the oldest, which it still needs, and the newest.
std::uint64_t segment_bytes_limit(const TopicSettings& settings) {
  std::int64_t limit = settings.segment_bytes;
  const std::int64_t retention_bytes = shorter_retention(settings.retention_bytes, settings.local_retention_bytes);
  if (settings.derives_segment_bytes && settings.cleanup_delete && retention_bytes >= 0)
    limit = std::min(limit, std::max(retention_bytes / 20, derived_bytes_min));
  return static_cast<std::uint64_t>(limit);
}

}  // namespace edgelog::broker
