#include "tests/sim/broker/broker.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/commands/commands.h"
#include "tests/sim/edge/edge.h"
#include "tests/sim/kind.h"

namespace edgelog::sim {

// Every simulator, by name.
const std::vector<Kind>& kinds() {
  static const std::vector<Kind> all{
      edge::kind(),           broker::kind(),         cluster::kind(),         cluster::transactions_kind(),
      cluster::tiered_kind(), cluster::groups_kind(), cluster::restore_kind(), cluster::operator_kind(),
      commanding::kind(),     edge::refill_kind()};
  return all;
}

}  // namespace edgelog::sim
