#pragma once
// Records a change of users or sites beside this machine's nightly backups, so that a recovery cannot undo it. A timer
// on each server does the same each minute, for the changes that were made elsewhere or with other tools.
#include "ops/kafka/cluster.h"

namespace edgelog::ops::cli {

// A failure causes a warning, because a revocation must always work.
void record_revocations(Cluster& cluster, const std::string& root);
// For a command without --root.
void record_revocations(Cluster& cluster);

}  // namespace edgelog::ops::cli
