#pragma once
// Decides which acknowledged batches are copied, and when the copies go. refill.h sends them again.
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// The operation that copies a batch which the log has at `place`. Nothing if the stream keeps no copy of it.
std::optional<OnCopies> copy_of(Stream&, const BatchRow&, LogPlace place);
// What a stream may tell readers of a place. The offsets of a log that has replaced another one would mislead them.
LogPlace telling_place(const Stream&, LogPlace place);

// Copies age only while the log is heard from, so they outlast a dead server or link of any duration.
void age_copies(State&, Moment, const uplink::TopicList&);
void age_copies(State&, Moment, const uplink::Answers&);
// Drops the copies if the topic was erased, or if the settings allow none. Call it before heed_erasure().
void drop_forbidden_copies(State&, Stream&);

}  // namespace edgelog::agent
