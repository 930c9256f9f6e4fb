#include "cloud-broker/partition/leaps.h"

#include <algorithm>
#include <cmath>

namespace edgelog::broker {
namespace {

// A wrong clock or a long series of restores takes only a share of the epochs that are left.
LeaderEpoch advanced_by(LeaderEpoch next, std::int64_t step) {
  const std::int64_t share = std::max(0, epochs_end - next.value()) / 8;
  return LeaderEpoch{next.value() + static_cast<std::int32_t>(std::clamp<std::int64_t>(step, 0, share))};
}

}  // namespace

LeaderEpoch epoch_after_pause(LeaderEpoch next, Duration idle) { return advanced_by(next, to_millis(idle) / 60'000); }

// The root grows by 16 a second after a minute, which tells two restores in quick succession apart, and reaches only
// 75,000 after a day.
LeaderEpoch epoch_after_restore(LeaderEpoch next, Duration idle) {
  const double root = std::sqrt(static_cast<double>(std::max<std::int64_t>(0, to_millis(idle))));
  return advanced_by(next, leap_min + static_cast<std::int64_t>(8 * root));
}

const disklog::EpochStart* last_leap(std::span<const disklog::EpochStart> epochs) {
  for (std::size_t i = epochs.size(); i-- > 1;)
    if (epochs[i].epoch.value() - epochs[i - 1].epoch.value() >= leap_min) return &epochs[i];
  return nullptr;
}

std::optional<Offset> went_back_to(std::span<const disklog::EpochStart> epochs, LeaderEpoch known, bool alone) {
  std::optional<Offset> next_start;
  for (std::size_t i = 0; i < epochs.size(); ++i) {
    if (epochs[i].epoch <= known) continue;
    // The first epoch is a leap where the topic was created again after a restore.
    const LeaderEpoch before = i == 0 ? known : epochs[i - 1].epoch;
    if (epochs[i].epoch.value() - before.value() >= leap_min) return epochs[i].start;
    if (alone && known.value() > 0 && i > 0 && !next_start) next_start = epochs[i].start;
  }
  return next_start;
}

}  // namespace edgelog::broker
