#pragma once
// What the agent's database shows of the runs before this one. Pure.
#include <algorithm>

#include "common/uplink/names.h"
#include "edge-agent/core/rows.h"

namespace edgelog::agent {

struct LastRun {
  LastRun(const Persisted& persisted, bool log_lost) : openings(persisted.meta.opening), was_damaged(log_lost) {
    for (const StreamRow& stream : persisted.streams) {
      last_event = std::max(last_event, stream.floor);
      if (stream.topic == uplink::gaps_topic) gaps = stream.next.value();
    }
  }

  std::int64_t openings = 0, gaps = 0;
  WallMillis last_event{};
  bool was_damaged;
};

}  // namespace edgelog::agent
