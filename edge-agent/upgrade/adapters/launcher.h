#pragma once
// The first thing that the agent's main() does. At a site that has consented to upgrades, the installed program becomes
// the agent's user, starts the version that the Supervisor chooses, and stays as its parent. Call it before any thread.
#include <variant>

#include "edge-agent/upgrade/protocol.h"

namespace edgelog::upgrade {

// Returns how this process is to run the agent, or else the code with which it is to exit. `version` is this program's.
std::variant<Launch, int> launch(char** argv, const fleet::Version& version);

}  // namespace edgelog::upgrade
