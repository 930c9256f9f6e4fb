#pragma once
// The [[command]] tables of the agent's own file. No bundle has them, so no server can add or widen one.
#include "common/config/table.h"
#include "edge-agent/adapters/agent_config.h"

namespace edgelog::agent {

void describe_commands(config::Settings& settings, AgentConfig& config);
void read_commands(const config::Table& root, AgentConfig& config);
// Once the site's inputs and streams are known: gives each table its input, and the outcomes a stream.
Status complete_commands(AgentConfig& config);

}  // namespace edgelog::agent
