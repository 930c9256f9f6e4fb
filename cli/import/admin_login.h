#pragma once
#include "ops/kafka/cluster.h"

namespace edgelog::ops::importing {

// Whether the cluster's login is an administrator's, or needs no rights.
Result<bool> sees_all_topics(Cluster& cluster);

}  // namespace edgelog::ops::importing
