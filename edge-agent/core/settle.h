#pragma once
// The end of a recovery: what a look found is acknowledged, what it did not find is renumbered, set aside or
// named as a gap, all in one transaction (rule 7).
#include "edge-agent/core/state.h"

namespace edgelog::agent {

void settle(State&, Moment, Stream&, const uplink::LookAnswer&);
// The log was put back behind what it had acknowledged (rule 9): a gap says so.
void went_back(State&, Stream&, LeaderEpoch now);
// The error is about the content of the batch, so the same events will not pass later.
bool refused_for_itself(std::int16_t error);

}  // namespace edgelog::agent
