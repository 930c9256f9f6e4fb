#pragma once
#include "tests/sim/kind.h"

namespace edgelog::sim::cluster {
Kind kind();
Kind transactions_kind();  // the same cluster and faults, with transactional clients  // three whole brokers
}  // namespace edgelog::sim::cluster
