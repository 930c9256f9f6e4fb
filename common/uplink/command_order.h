#pragma once
// Which of a device's commands is the newest, for gateway and agent alike: the last one in the topic, unless it is
// outdated or a replay. Timestamps alone cannot decide, since senders' clocks differ and a millisecond holds many
// commands.
#include "common/uplink/commands.h"

namespace edgelog::uplink {

// Whether a command was made clearly before one that stands before it in the topic, as a query's is for an old event.
inline bool is_outdated(WallMillis timestamp, WallMillis newest_before) {
  return timestamp < newest_before && timestamp + command_ahead_max < newest_before;
}

// For a command with the timestamp and value of an earlier one. It is a replay if its device has had a command of
// another time since, whereas the third of ON, OFF, ON within one millisecond is none.
inline bool copy_is_replay(WallMillis timestamp, WallMillis newest_before) { return timestamp != newest_before; }

}  // namespace edgelog::uplink
