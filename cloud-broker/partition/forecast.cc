#include "cloud-broker/partition/forecast.h"

#include <algorithm>
#include <limits>

namespace edgelog::broker {

namespace {

constexpr std::int64_t rate_window_ms_max = 86'400'000;
constexpr std::int64_t rate_window_ms_min = 3'600'000;  // so that one import does not pass for a steady stream
constexpr std::int64_t forecast_seconds_max = 365LL * 86'400;
constexpr double retention_excess = 1.1;

// The appends of a segment count as spread evenly over its time.
double bytes_since(const disklog::SegmentInfo& segment, std::int64_t since_ms) {
  if (segment.last_append_ms < since_ms) return 0;
  const auto size = static_cast<double>(segment.size);
  if (segment.first_append_ms >= since_ms || segment.first_append_ms < 0) return size;
  return size * static_cast<double>(segment.last_append_ms - since_ms) /
         static_cast<double>(segment.last_append_ms - segment.first_append_ms);
}

}  // namespace

Growth growth_of(std::span<const Segment> segments, const TopicSettings& settings, WallMillis wall) {
  // The size of a compacted topic depends on its keys, not on its rate.
  if (segments.empty() || settings.cleanup_compact) return {};
  const bool expires = settings.cleanup_delete && settings.retention_ms >= 0;
  const std::int64_t shortest =
      expires ? std::clamp<std::int64_t>(settings.retention_ms, 1, rate_window_ms_min) : rate_window_ms_min;
  const std::int64_t window_ms =
      std::clamp(wall.value() - segments.front().info.first_append_ms, shortest, rate_window_ms_max);
  double size = 0, recent = 0;
  for (const Segment& segment : segments) {
    size += static_cast<double>(segment.info.size);
    recent += bytes_since(segment.info, wall.value() - window_ms);
  }
  const double bytes_per_ms = recent / static_cast<double>(window_ms);
  double final_size = std::numeric_limits<double>::max() / 2;
  if (expires) final_size = bytes_per_ms * static_cast<double>(settings.retention_ms);
  if (settings.cleanup_delete && settings.retention_bytes >= 0)
    final_size = std::min(final_size, static_cast<double>(settings.retention_bytes));
  return {bytes_per_ms * 1000, std::max(0.0, final_size * retention_excess - size)};
}

std::optional<Duration> time_to_fill(std::span<const Growth> growths, std::int64_t room) {
  const auto fills_within = [&](std::int64_t span_s) {
    double added = 0;
    for (const Growth& each : growths)
      added += std::min(each.bytes_max, each.bytes_per_second * static_cast<double>(span_s));
    return added >= static_cast<double>(room);
  };
  if (!fills_within(forecast_seconds_max)) return std::nullopt;
  std::int64_t low = 0, high = forecast_seconds_max;
  while (low < high) {
    const std::int64_t middle = (low + high) / 2;
    if (fills_within(middle))
      high = middle;
    else
      low = middle + 1;
  }
  return seconds(low);
}

}  // namespace edgelog::broker
