#pragma once
// Gives a worker the connectors of the pipeline, joined with the connections of its server.
#include <string>
#include <vector>

#include "connect/worker/settings.h"
#include "connect/worker/status_page.h"
#include "ops/pipeline/subscription.h"

namespace edgelog::connect {

struct Applied {
  ConnectConfig config;  // the worker's own, with the pipeline's sinks, sources and lake retentions
  std::vector<StoppedConnector> stopped = {};
  bool has_mistake = false;  // A connection's file is wrong.
  std::string digest = {};
};

Applied apply_pipeline(const ConnectConfig& own, const pipeline::Subscription::State& state);
// Changes whenever apply_pipeline() would give other connectors. It is cheap.
std::string connectors_version(const ConnectConfig& own, const pipeline::Subscription::State& state);
// The sinks and sources in the worker's own file, as it is now.
std::string own_connectors(const ConnectConfig& own);

// `edgelog-connect check FILE [CONNECTIONS]`, for `edgelog test`, `plan` and `apply`. It reads a pipeline's
// connect.toml, and connects to nothing. Returns the exit code.
int check_command(int argc, const char* const* argv);

}  // namespace edgelog::connect
