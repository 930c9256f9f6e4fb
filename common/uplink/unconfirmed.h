#pragma once
// A site that has nothing else under way sends a small batch at QoS 0, since the log's answer confirms it anyway
// (docs/internals/decisions/mqtt.md).
#include <cstddef>

#include "common/base/time.h"

namespace edgelog::uplink {

// Mosquitto bounds its queue of QoS 0 by count only: 50,000 of these take 100 MiB.
inline constexpr std::size_t unconfirmed_bytes_max = 2 << 10;
// Without an answer by then, the site asks for a PUBACK, to tell a silent server from a silent gateway.
inline constexpr Duration unconfirmed_timeout = seconds(2);

}  // namespace edgelog::uplink
