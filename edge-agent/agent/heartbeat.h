#pragma once
// What a heartbeat says, from the core's state.
#include <vector>

#include "edge-agent/agent/pulse.h"
#include "edge-agent/core/agent.h"

namespace edgelog::agent {

struct HeartbeatDraft {
  uplink::Heartbeat message;               // without the software's version and the disk's space
  std::vector<PartitionIndex> partitions;  // of its streams
  Vitals vitals;
};

HeartbeatDraft draft_heartbeat(const Agent& core, const Config& config, Moment moment);

}  // namespace edgelog::agent
