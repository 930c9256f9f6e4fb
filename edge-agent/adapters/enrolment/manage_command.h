#pragma once
// `edgelog-agent manage on|off`: whether this site takes orders and answers questions. The switch is a file in the data
// folder, so no program has to edit the operator's agent.toml.
#include <string>

#include "common/base/result.h"

namespace edgelog::agent {

bool is_switched_to_managed(const std::string& data);
Status switch_managed(const std::string& data, bool on);

// `argv[0]` is "manage". Returns the exit code.
int run_manage_command(int argc, const char* const* argv);

}  // namespace edgelog::agent
