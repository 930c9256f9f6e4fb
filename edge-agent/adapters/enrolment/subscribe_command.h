#pragma once
// `edgelog-agent subscribe`: connects the agent to the MQTT server that a site already has.

namespace edgelog::agent {

// Returns the exit code.
int run_subscribe_command(int argc, const char* const* argv);

}  // namespace edgelog::agent
