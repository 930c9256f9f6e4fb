#pragma once
#include "tests/sim/kind.h"

namespace edgelog::sim::cluster {
Kind kind();               // three whole brokers
Kind transactions_kind();  // the same cluster and faults, with transactional clients
Kind tiered_kind();        // and with a faulty bucket
Kind groups_kind();        // and with members of the consumer protocol
Kind restore_kind();       // brokers whose old copies are put back
Kind operator_kind();      // backups, restores, take-overs and mistakes
}  // namespace edgelog::sim::cluster
