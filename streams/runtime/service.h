#pragma once
// Runs the queries, their HTTP routes and the announcements. The queries are those of the worker's own directory until
// a pipeline is applied, and from then on the pipeline's. For the main thread.
#include "common/io/process.h"
#include "streams/runtime/settings.h"

namespace edgelog::streams {

// Returns after SIGINT or SIGTERM. SIGHUP reads the files again.
Status run_service(const StreamsConfig& config, const io::Signals& signals);

}  // namespace edgelog::streams
