#pragma once
// What the commands that set a site up share: the installed agent's file and service.
#include <string_view>

#include "common/base/result.h"

namespace edgelog::agent {

inline constexpr const char* installed_config = "/etc/edgelog/agent.toml";

// This process is root, and systemd runs, or OpenWrt's procd has the agent's service.
bool can_control_service();
// Enables and restarts it. False: it does not stay up.
bool start_service();
// For that case. It names the command that shows the service's log.
Error service_failure();

// Prints the error, if there is one.
int command_exit_code(std::string_view command, const Status& status);

}  // namespace edgelog::agent
