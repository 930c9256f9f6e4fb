#pragma once
// Which sources of the console's facts are down. Each answer says so, and no page then takes silence for good news.
#include "ops/model/document.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops::console {

// Writes `down`, which has a sentence for each of `log`, `watcher` and `workers` that does not work.
void put_sources_down(Document& out, const Snapshot& snapshot);

// The connectors or queries, and also those that only a silent worker has, in the state "unknown".
std::vector<Job> known_jobs(const Snapshot& snapshot, std::vector<Job> Snapshot::* running,
                            std::vector<Job> Worker::* announced);

}  // namespace edgelog::ops::console
