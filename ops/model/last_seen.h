#pragma once
// When an agent was last known to be there, for pages, files and commands alike.
#include <algorithm>

#include "ops/model/fleet.h"

namespace edgelog::ops {

// A quiet agent's heartbeats are rare, but its link stood until it went offline.
inline std::int64_t last_seen_ms(const Agent& agent) {
  const Report& report = *agent.report;
  const std::int64_t at_ms = report.online ? report.seen_ms : std::max(report.seen_ms, report.since_ms);
  return at_ms > 0 ? at_ms : unknown;
}

}  // namespace edgelog::ops
