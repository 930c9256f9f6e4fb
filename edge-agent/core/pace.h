#pragma once
// When a commit that nobody is waiting for may start, and when a batch may be sealed, which takes a commit too. It
// only ever delays: whatever needs a row to be durable still waits for that row's commit.
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Between the starts of two commits on flash. It is no round figure, so that devices with a timer do not keep in step
// with it.
inline constexpr Duration flash_commit_period = milliseconds(850);
// The longest that a device's acknowledgement waits for its commit to start. It leaves a timer 10 ms to be late.
inline constexpr Duration awaited_commit_within = milliseconds(190);

// On flash, what the stream has taken so far is committed and sealed without waiting for the period.
void expedite(State&, Stream&);
bool is_expedited(const Stream&, const Lane&);  // its oldest unsealed event
void pace_commit_began(State&, Instant now);
void pace_committed(State&, Instant now);

// A seal joins the next commit of events, and starts one of its own only from this time on.
Instant earliest_seal(const State&, const Stream&, const Lane&);
// Whether seals may be waiting for the commit that is due now.
bool seals_join_commit(const State&, Instant now);

}  // namespace edgelog::agent
