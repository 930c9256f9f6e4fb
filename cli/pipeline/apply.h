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
// Plans again, since a person or the sites may have taken long. Fails unless `agreed` showed all that it would do.
Result<Plan> plan_again(const Planning& planning, const Plan& agreed);
// Fails if somebody has applied a version after the one with this serial, other than that with this digest.
Status check_not_overtaken(const Installation& installation, std::int64_t serial, const std::string& digest);
// Returns the closing sentences.
Result<std::vector<std::string>> carry_out(const Planning& planning, const Plan& plan, const ApplyOptions& options);

// Waits until each reachable worker has this version, and each of its jobs runs or waits for input.
Result<std::vector<std::string>> await_workers(const Planning& planning, const Plan& plan, Duration timeout);

}  // namespace edgelog::ops::applying
