#pragma once
// Performs a plan: it builds a data directory, and writes the new generation's manifests. It writes only below that
// generation, and removes nothing (R4). It blocks.
#include <functional>

#include "cloud-broker/restore/drivers/log_builder.h"
#include "cloud-broker/restore/drivers/rollbacks.h"
#include "cloud-broker/restore/plan.h"

namespace edgelog::restore {

// Leaves the markers that stop the clusters whose generations the plan takes over. They may have uploaded more until
// then, so the caller makes its plan again.
Status stop_predecessors(bucket::Bucket& bucket, const Plan& plan);

struct Performance {
  Sources sources;
  BucketAccess* access = nullptr;                           // if there are findings
  std::function<Status(const VisitFrame&)> read_file = {};  // if there is a file
  std::function<void(std::int64_t bytes)> progress = [](std::int64_t) {};
};

// Afterwards the caller finishes the builder. The plan's histories then name all objects that were found to be lost.
Result<Rollbacks> perform(Plan& plan, const Performance& performance, LogBuilder& builder);

}  // namespace edgelog::restore
