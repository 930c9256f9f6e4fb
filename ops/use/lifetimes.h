#pragma once
// What only a pass over all of a meter's history can tell. The console caches the answers.
#include "ops/use/use.h"

namespace edgelog::ops::use {

// Sets the `lifetime` of each meter that has any reading. `missing` names only what may come back.
Status find_lifetimes(Cluster& cluster, std::span<MeterUse* const> meters, Unread& missing);

// The time of each meter's last reading.
using ArchivedMeters = std::map<Meter, std::int64_t>;
// Adds the meters of a site of which the topic's lake has a reading from `since_ms` on, up to 1,000 in all.
Status find_archived_meters(Cluster& cluster, const std::string& site, const std::string& topic, std::int64_t since_ms,
                            ArchivedMeters& found);

}  // namespace edgelog::ops::use
