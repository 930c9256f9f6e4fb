#pragma once
// What /metrics says of a broker's part in its cluster.
#include "cloud-broker/cluster/cluster.h"
#include "common/base/metrics.h"

namespace edgelog::broker {

// `cluster` was started and outlives the list. Names begin with edgelog_cluster_.
void list_cluster_metrics(MetricList& list, const cluster::Cluster& cluster);

}  // namespace edgelog::broker
