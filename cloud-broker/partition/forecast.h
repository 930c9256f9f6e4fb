#pragma once
// When the disk will be full. Each partition keeps growing at the rate of its last day, until its retention deletes as
// much as arrives. The segments tell the rate, so a restart does not lose it. Pure functions.
#include <cstdint>
#include <optional>
#include <span>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker {

struct Growth {
  double bytes_per_second = 0;
  double bytes_max = 0;  // that the partition adds before retention stops it
};

Growth growth_of(std::span<const Segment> segments, const TopicSettings& settings, WallMillis wall);

// How long these take to add `room` bytes. None: more than a year.
std::optional<Duration> time_to_fill(std::span<const Growth> growths, std::int64_t room);

}  // namespace edgelog::broker
