// Local retention: each replica deletes segments that are in the bucket. Unlike retention, that deletes no record,
// so it leaves the log start alone and needs no leader.
#include <algorithm>
#include <ranges>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker {

Offset PartitionLog::unwanted_end(WallMillis wall, bool crowded) const {
  Offset end = local_start();
  const std::uint64_t all_bytes = size_bytes();
  std::uint64_t bytes = all_bytes;
  for (const Segment& segment : segments_) {
    const disklog::SegmentInfo& info = segment.info;
    bytes -= info.size;
    const bool old = settings_.local_retention_ms >= 0 && info.last_append_ms >= 0 &&
                     context_.age_ms(info.last_append_ms, wall) > settings_.local_retention_ms;
    // The active segment goes only when it has been idle, or each upload would begin another.
    const bool closed = &segment != &active();
    const bool surplus =
        settings_.local_retention_bytes >= 0 && bytes >= static_cast<std::uint64_t>(settings_.local_retention_bytes);
    // A crowded disk takes about a quarter at a time, and looks again.
    const bool in_the_way = crowded && 4 * (bytes + info.size) > 3 * all_bytes;
    if (!old && !(closed && (surplus || in_the_way)) && !(in_the_way && context_.full)) break;
    end = std::max(end, info.end);
  }
  return end;
}

void PartitionLog::release_below(Offset offset) {
  if (!why_damaged_.empty()) return;
  released_ = std::min({offset, settled(), last_stable()});  // S8
  if (released_ > local_start() && released_ >= segments_.front().info.end) context_.retain_soon.insert(id_);
}

// The records of a segment count as equally large.
std::uint64_t PartitionLog::bytes_from(Offset offset) const {
  std::uint64_t sum = 0;
  offset = std::max(offset, log_start_);
  for (const Segment& segment : segments_ | std::views::reverse) {
    const disklog::SegmentInfo& info = segment.info;
    if (info.end <= offset) break;
    const auto records = static_cast<std::uint64_t>(info.end - info.base);
    sum += offset <= info.base ? info.size : info.size * static_cast<std::uint64_t>(info.end - offset) / records;
  }
  return sum;
}

}  // namespace edgelog::broker
