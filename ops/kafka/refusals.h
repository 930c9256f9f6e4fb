#pragma once
// The messages that a site has refused. They are dead letters and no events, so a period that has any is not complete.
#include "ops/kafka/cluster.h"
#include "ops/model/coverage.h"

namespace edgelog::ops {

// Adds a lost period for each agent, input and reason, from its first dead letter in the asked period to its last.
// It leaves out those that are replayed. The cluster knows all topics.
Status add_dead_letters(Cluster& cluster, Coverage& coverage);

}  // namespace edgelog::ops
