#pragma once
// What follows from the setting `link`: lingers, pulse and keep-alive.
#include "edge-agent/adapters/agent_config.h"

namespace edgelog::agent {

// Call it once, when all other settings of the streams are final.
void apply_link(AgentConfig& config);

}  // namespace edgelog::agent
