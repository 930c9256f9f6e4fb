#pragma once
// `edgelog apply`: carries a plan out. It keeps no state of its own, so repeating the command resumes it.
#include "cli/fleet/signer.h"
#include "cli/pipeline/plan.h"

namespace edgelog::ops::applying {

struct ApplyOptions {
  const cli::Signer& signer;
  Duration trial, wait;  // as in `edgelog fleet apply`; `wait` also applies to the workers
  bool allow_idle = false, allow_loss = false, json = false;
};

// Signs it with a later serial than it has.
Status write_definition(Cluster& cluster, const cli::Signer& signer, pipeline::Definition definition);

// Has the online sites check their new bundles. It changes nothing.
Status check_at_sites(const Planning& planning, const Plan& plan, const ApplyOptions& options);
// Returns the closing sentences.
Result<std::vector<std::string>> carry_out(const Planning& planning, const Plan& plan, const ApplyOptions& options);

// Waits until each reachable worker has this version, and each of its jobs runs or waits for input.
Result<std::vector<std::string>> await_workers(Cluster& cluster, const Jobs& jobs, const std::string& digest,
                                               Duration timeout);

}  // namespace edgelog::ops::applying
