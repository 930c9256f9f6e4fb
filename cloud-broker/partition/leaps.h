#pragma once
// How far leader epochs advance at a start, and how a restore is recognised in a partition's epochs afterwards.
// docs/internals/decisions/backup.md gives the reasons. Pure functions.
#include <cstdint>
#include <optional>
#include <span>

#include "cloud-broker/log/manifest.h"
#include "common/base/time.h"

namespace edgelog::broker {

// An epoch that lies this far above its predecessor is a leap: the log may have gone back to its start.
inline constexpr std::int32_t leap_min = 1'000;
// Gateways use the bits above for the log's generation (docs/internals/decisions/gateways.md).
inline constexpr std::int32_t epochs_end = 1 << 24;

// The epoch of a start that would otherwise have `next`, on a directory that has been unused for `idle`.
LeaderEpoch epoch_after_pause(LeaderEpoch next, Duration idle);
// The same for a copy of a directory: above every epoch that the original, or an earlier restore of it, has reached.
LeaderEpoch epoch_after_restore(LeaderEpoch next, Duration idle);

// The latest leap of a partition, or null.
const disklog::EpochStart* last_leap(std::span<const disklog::EpochStart> epochs);

// Where the log went back to, for a reader that last checked its position in the epoch `known`. A broker that is
// `alone` begins an epoch only when it starts, so there any later epoch counts if none is a leap. Epoch 0 asks
// for the first leap alone.
std::optional<Offset> went_back_to(std::span<const disklog::EpochStart> epochs, LeaderEpoch known, bool alone);

}  // namespace edgelog::broker
