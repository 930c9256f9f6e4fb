#pragma once
// When a silent broker is given up (K4). Clients need up to another second to find the next leader, and writes shall go
// on within three.
#include "common/base/time.h"

namespace edgelog::broker::cluster {

inline constexpr Duration ping_interval = milliseconds(200);
// Since a majority last answered: the leader holds requests back, then resigns.
inline constexpr Duration lease = milliseconds(800), deposed_after = milliseconds(1200);
// The others elect a new leader.
inline constexpr Duration ping_timeout = milliseconds(1500);
// A disk hangs when a sync takes this much longer than twice its usual time.
inline constexpr Duration sync_timeout = seconds(3);
// K31: from when a majority answers, clients wait at most this long for a broker that has started to get the metadata.
inline constexpr Duration metadata_timeout = seconds(3);

static_assert(lease < deposed_after && deposed_after < ping_timeout);

}  // namespace edgelog::broker::cluster
