#pragma once
// Copies a query's committed results into its file. Every instance does, so each of them can answer /results.
#include "common/worker/job.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

Status keep_results(const Environment& environment, const Query& query, worker::Job& job,
                    const std::atomic<bool>& stop);

}  // namespace edgelog::streams
