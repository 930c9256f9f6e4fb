#include "tests/sim/cluster/cluster.h"

#include "tests/sim/cluster/world.h"

namespace edgelog::sim::cluster {

namespace {

Kind cluster_kind(bool transactional) {
  // The checks of transactions come last.
  const std::size_t checks = transactional ? check_names.size() : static_cast<std::size_t>(Check::aborted);
  Kind out;
  out.name = transactional ? "transactions" : "cluster";
  out.fault_names.assign(fault_names.begin(), fault_names.end());
  out.check_names.assign(check_names.begin(), check_names.begin() + checks);
  out.run = [transactional, checks](std::uint64_t seed, Trace& trace) {
    World world(seed, trace);
    if (transactional) world.add_transactions();
    SeedResult result = world.run();
    result.checks.resize(checks);
    return result;
  };
  return out;
}

}  // namespace

Kind kind() { return cluster_kind(false); }
Kind transactions_kind() { return cluster_kind(true); }

}  // namespace edgelog::sim::cluster
