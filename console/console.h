#pragma once
// edgelog console: the page, its API and the metrics. It writes nothing but the audit trail.
#include <span>

#include "common/http/server.h"

namespace edgelog::ops::console {

// Serves until SIGINT or SIGTERM, and returns the exit code.
int run_console(int argc, const char* const* argv);

// The files of console/web; the build generates this function.
std::span<const http::Asset> web_assets();

}  // namespace edgelog::ops::console
