#pragma once
// Which of a device's commands is the newest, for gateway and agent alike: the last one in the topic, unless it is
// outdated. Timestamps alone cannot decide, since senders' clocks differ and a millisecond holds many commands.
#include "common/uplink/commands.h"

namespace edgelog::uplink {

// Whether a command was made clearly before one that stands before it in the topic, as a query's is for an old event.
inline bool is_outdated(WallMillis timestamp, WallMillis newest_before) {
  return timestamp < newest_before && timestamp + command_ahead_max < newest_before;
}

}  // namespace edgelog::uplink
