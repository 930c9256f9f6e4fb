#pragma once
// Carries a plan out. It may be killed at any point, and another run may work on the same letters.
#include "cli/replay/plan.h"

namespace edgelog::ops::replaying {

struct Replayed {
  std::int64_t letters = 0;
  std::int64_t events = 0;        // that mappings have made of them
  std::int64_t muted_alarms = 0;  // of queries
  Obstacles obstacles;            // with those of the plan
};

// It waits for queries and sinks until none has answered for the length of `wait`. The ledger is that of the plan.
Result<Replayed> carry_out(Cluster& cluster, const Plan& plan, ReplayLedger& ledger, Remapper& remapper, Duration wait);

}  // namespace edgelog::ops::replaying
