#pragma once
// Further states like those of operator_configs.h. Brokers before version 0.7 do not know them.
#include <string_view>

namespace edgelog::wire {

// GROUP:MS, with the name percent-encoded: a group without members, and the least time until one of its offsets
// expires. It has only those with less than a third of `group.offsets_retention` left.
inline constexpr std::string_view expiring_groups_state = "edgelog.state.groups.expiring";
// TOPIC:OFFSETS: at most so many deleted records are still in this broker's segments.
inline constexpr std::string_view unerased_state = "edgelog.state.unerased";
// When a broker with logins first started on restored, copied or recovered data, in ms; -1: never.
inline constexpr std::string_view restored_state = "edgelog.state.restored";
// The same for any broker.
inline constexpr std::string_view last_restore_state = "edgelog.state.restore.last";

}  // namespace edgelog::wire
