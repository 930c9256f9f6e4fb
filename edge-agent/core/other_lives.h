#pragma once
// Checks a look that no fence went before (rule 9). The agent cannot tell a restart from a restored image, nor an
// election from lost data. But another life of its log leaves traces in the partition, and where there are none, the
// backlog of earlier openings goes out under its own id.
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// Whether something that an earlier opening took waits and is not bound for rule 7 already.
bool has_unchecked_backlog(const State&, const Stream&);
// Sends that backlog through rule 7 if the look found what this life of the log did not write.
void check_backlog_origin(State&, Stream&, const uplink::LookAnswer&);

}  // namespace edgelog::agent
