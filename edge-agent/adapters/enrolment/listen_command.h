#pragma once
// `edgelog-agent listen`: opens an MQTT port on which the agent answers devices itself, and makes their login.
#include "edge-agent/adapters/enrolment/listen_plan.h"

namespace edgelog::agent {

// Writes the users file, then the agent's file, and prints what to enter in a device. Returns an exit code.
int start_listening(const ListenPlan& plan);

// `argv[0]` is "listen". Returns the exit code.
int run_listen_command(int argc, const char* const* argv);

}  // namespace edgelog::agent
