#pragma once
// Runs the connectors, the status page and the announcements. When the pipeline's connectors or their connections
// change, it stops them all and begins again. For the main thread.
#include "connect/worker/settings.h"

namespace edgelog::connect {

// Returns the exit code, after SIGINT or SIGTERM.
int run_service(const ConnectConfig& own);

}  // namespace edgelog::connect
