#pragma once
// Batches that are too large for the MQTT server, or to have several of them in memory. Only one batch of
// the second kind is in the transport at a time.
#include <string>

#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Whether a full window of the stream would hold a large batch. Its window is one batch then.
bool has_large_batch(const State&, const Stream&);
// The stream has a large batch that may not go yet, and so publishes nothing.
bool waits_for_large_batch(const State&, const Stream&);
// Why the stream's first batch must not be published, with the remedy; empty if it may. An MQTT server disconnects the
// sender of a packet that is too large, which would stop every stream.
std::string oversize_problem(const State&, const Stream&);
// Splits the stream's first batch if it has several events and exceeds the MQTT server's packet limit. False: it may be
// in the log already, so a recovery has to come first.
bool split_oversize_batch(State&, Stream&);

}  // namespace edgelog::agent
