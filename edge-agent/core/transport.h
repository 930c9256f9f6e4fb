#pragma once
// Counts the publishes that have not reached the MQTT server yet. On a thin link that takes long, so the wait for an
// answer begins only when a publish has left, and nothing is repeated while its last copy is still leaving (A11).
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Whether the stream may publish a batch. Each stream has one place of its own, so no backlog can shut out another one.
bool has_place(const State&, const Stream&);
PublishId begin_publish(State&, Stream&);
// Starts the timeout of what this publish carried.
void end_publish(State&, Instant now, PublishId);
// Ends that timeout at once.
void repeat_publish(State&, PublishId);
// The connection is gone, and with it all that was leaving.
void forget_publishes(State&);

}  // namespace edgelog::agent
