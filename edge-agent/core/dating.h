#pragma once
// Gives events their timestamps, remembers which of them are guesses, and corrects or marks those before their first
// publish (docs/internals/delivery.md, "Times").
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// After the lanes and their queues were opened.
void open_times(State&, Moment, const TimesRow&);
// Appends the row to a transaction, if it has changed.
void collect_times(State&, std::vector<Op>& ops);
// Reads the system's clock. If the time is certain, every guess of this boot gets its correction.
void review_time(State&, Moment);
void gateway_told_time(State&, Moment, WallMillis gateway_time);

// The timestamp of the stream's next event, which the caller appends to the current lane.
WallMillis timestamp_now(State&, Moment, Stream&);
// The batch's records need a correction or a header before their first publish.
bool needs_dating(const State&, Moment, const Lane&, const BatchRow&);
// Corrects the times of a batch that is about to be published, and returns what its Reseal must do to the records.
Dating date_batch(State&, Moment, Lane&, BatchRow&);

}  // namespace edgelog::agent
