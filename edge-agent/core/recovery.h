#pragma once
// The one path of all recovery: fence, look, renumber (rule 7), and the check whether the log went back (rule 9).
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Before anything of the first lane's id is renumbered or set aside.
void begin_recovery(State&, Moment, Stream&, Cause);
// The partition was reported under the epoch `told`, which is not the stored one, or with too early an end.
void begin_check(State&, Stream&, LeaderEpoch told);
// Asks only whether the last acknowledged batch stands. It reads more if the answer shows another epoch.
void begin_check_of_batch(State&, Stream&);
// Sends fences and looks that are due.
void pump_recovery(State&, Moment, Stream&, Effects&);
Instant recovery_due(const Stream&);
// A publish of the stream has left. A fence or look that waited behind it gets its full time for an answer.
void recovery_request_left(const State&, Instant now, Stream&);
// The MQTT session is new: nobody has what was sent.
void recovery_reconnected(Stream&);
void on_fence_answer(State&, Moment, Stream&, const uplink::BatchAnswer&);
void on_look_answer(State&, Moment, const uplink::LookAnswer&);
// The transaction with the renumbering is durable: the stream flows again.
void settled(State&, Stream&);

}  // namespace edgelog::agent
