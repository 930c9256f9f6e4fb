#pragma once
// Limits of a transaction coordinator.
#include <cstddef>

#include "common/base/clock_jumps.h"
#include "common/base/time.h"

namespace edgelog::broker::transaction {

struct Settings {
  Duration timeout_max = seconds(3600);         // Flink's default transaction.timeout.ms
  Duration id_retention = seconds(7 * 86'400);  // of an id without a transaction
  std::size_t bytes_max = 32 << 20;             // per coordinator, about 100,000 ids; above it the idlest expire early
  const ClockJumps* clock_jumps = nullptr;      // of a single broker; outlives the coordinator
};

}  // namespace edgelog::broker::transaction
