#pragma once
// Batches that are too large for the MQTT server, for the link, or to have several of them in memory. Only one batch of
// the last kind is in the transport at a time.
#include <cstddef>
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

// Splits batch `at` of the first lane, which is about to be published for the first time, into parts that suit the
// link. False: waits_for_size().
bool fit_to_link(State&, Stream&, std::size_t at);
// That batch may be too large for the link, and only the commit that seals it will tell its compressed size.
bool waits_for_size(const State&, const Stream&, std::size_t at);

// The connection is ending. This counts against the oldest unanswered batch of each stream.
void count_cut_offs(State&);
// The stream's first batch travels whole, is too large for the link, and has had no answer on several connections. It
// may be in the log already, so a recovery has to come before it can be split. In a refill, this is the refill's batch.
bool outlasts_connections(const State&, const Stream&);

}  // namespace edgelog::agent
