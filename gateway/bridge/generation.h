#pragma once
// A fleet that has moved to another log sees the new one as the continuation of the former: each generation has its
// own range of offsets and of leader epochs, above those of the one before (docs/internals/decisions/gateways.md).
// Pure.
#include <cstdint>

#include "common/base/ids.h"

namespace edgelog::gateway {

struct Generation {
  static constexpr std::int32_t last = 100;
  static constexpr int offset_bits = 48, epoch_bits = 24;

  std::int32_t number = 0;  // how often the fleet has moved

  static Generation of(Offset offset) { return {static_cast<std::int32_t>(offset.value() >> offset_bits)}; }
  Generation former() const { return {number - 1}; }
  Offset first_offset() const { return Offset{std::int64_t{number} << offset_bits}; }

  // -1, "unknown", stays as it is.
  Offset for_agents(Offset offset) const { return offset.value() < 0 ? offset : first_offset() + offset.value(); }
  LeaderEpoch for_agents(LeaderEpoch epoch) const {
    if (epoch.value() < 0) return epoch;
    return LeaderEpoch{static_cast<std::int32_t>((std::int64_t{number} << epoch_bits) + epoch.value())};
  }
  Offset in_log(Offset offset) const { return Offset{offset - first_offset()}; }
};

}  // namespace edgelog::gateway
