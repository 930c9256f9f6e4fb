#pragma once
// A site that sends little tells its counts only every 15 minutes. A command that needs them now writes the agents'
// names, one to a line, under this key of edgelog.sites, and the gateways ask those for a heartbeat.
#include <cstddef>
#include <string_view>

namespace edgelog::fleet {

inline constexpr std::string_view roll_call_key = "roll-call";
inline constexpr std::size_t roll_call_agents_max = 1000;

}  // namespace edgelog::fleet
