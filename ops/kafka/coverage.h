#pragma once
// Reads from the log whether a site's events of a period are all there.
#include "ops/kafka/cluster.h"
#include "ops/model/building.h"
#include "ops/model/coverage.h"

namespace edgelog::ops {

// It reads the fleet's topics whole, and keeps only this site's records. It fails if a part cannot be read.
Result<Coverage> read_coverage(Cluster& cluster, const Building& site, TimeSpan asked);

}  // namespace edgelog::ops
