#pragma once
// Sends the copies of what a log that went back has lost (rule 9). A refill lies between the look and the renumbering
// of a recovery. However it ends, the recovery begins again, so the next look finds what has arrived.
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// The log that went back has this leader epoch. Call it before the stream's row takes that epoch.
void note_epoch_of_loss(State&, Stream&, LeaderEpoch now);
// Whether a restore has ended a log that had replaced another. Offsets below its start then prove no retention.
bool ends_replacement(const StreamRow&, LeaderEpoch now);

// The log that went back has this leader epoch. Unless the last list announced that, it may predate a deletion of the
// topic. Call it before the stream's row takes that epoch.
void doubt_known_deletions(State&, const Stream&, LeaderEpoch now);
// Takes any look, even one that is no longer awaited. After a loss it may show a late copy below every place that the
// stream knows for its events, and retention may remove that copy before the next look.
void note_sightings(State&, const Stream&, const uplink::LookAnswer&);
// Only a list can tell that the loss is a deletion, so the look is repeated, a few times at most, until one has come.
bool postpones_refill(const State&, Stream&);
bool awaits_deletions(const State&, const Stream&);
// Whether the stream's last delivery went to the former server, and the new one is to get those events.
bool owes_former_events(const State&, const Stream&);
// Takes a look that covers the loss. False if there is nothing to send, so that the recovery can settle.
bool begin_refill(State&, Moment, Stream&, const uplink::LookAnswer&);
// Takes a row of Committed::refills.
void refill_sealed(State&, Moment, const BatchRow&);

// These three need a stream in the state Refilling.
void pump_refill(State&, Moment, Stream&, Effects&);
void on_refill_answer(State&, Moment, Stream&, const uplink::BatchAnswer&);
bool refill_awaits(const State&, Instant now, const Stream&, const BatchRow&);

// True from the moment that a stream with copies notices a loss until its recovery has settled.
bool is_refilling(const Stream&);
// Counts what is left to refill as a part of the backlog.
void add_refill_to_backlog(const Stream&, uplink::StreamState&);

}  // namespace edgelog::agent
