#pragma once
// All streams share one connection, so a large batch delays whatever is published behind it. To keep that delay to one
// transfer, only one large batch is in the transport at a time, and its timeout starts when the transfer ends.
#include <string>

#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Whether a full window of the stream would hold a large batch. Its window is one batch then.
bool has_large_batch(const State&, const Stream&);
// The stream may publish nothing before this time.
Instant large_batch_turn(const State&, const Stream&);
// Why the stream's first batch must not be published, with the remedy; empty if it may. An MQTT server disconnects the
// sender of a packet that is too large, which would stop every stream.
std::string oversize_problem(const State&, const Stream&);
// Splits the stream's first batch if it has several events and exceeds the MQTT server's packet limit. False: it may be
// in the log already, so a recovery has to come first.
bool split_oversize_batch(State&, Stream&);

void note_published(State&, const BatchRow&);
void note_handed_over(State&, Instant now);

}  // namespace edgelog::agent
