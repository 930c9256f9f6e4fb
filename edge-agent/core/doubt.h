#pragma once
// Published events that no look can find any more, because retention or an operator has removed that part of the log
// (docs/internals/decisions/doubt.md).
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Appends copies of the events [first, last] of a stored batch to the stream of dead letters.
void copy_to_dead_letters(State&, Moment, const BatchRow& batch, EventIndex first, EventIndex last);

// The batch was published, and its topic has since been erased.
bool was_erased(const Stream&, const BatchRow&);
// Sends the stream through rule 7 if it holds such a batch. Call it before anything is published.
void heed_erasure(State&, Stream&);

}  // namespace edgelog::agent
