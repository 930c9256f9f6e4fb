#pragma once
// What brokers and their tools agree on about retention that waits for a lake.
#include <cstdint>
#include <string_view>

namespace edgelog::wire {

inline constexpr std::int64_t lake_wait_ms_max = std::int64_t{7} * 86'400'000;
// How that line of `edgelog.state.tier.problem` begins.
inline constexpr std::string_view lake_wait_problem = "Retention waits for ";

// A lake commits the offsets that it has stored to the group connect-NAME.lake.
constexpr bool is_group_of_lake(std::string_view group) {
  return group.starts_with("connect-") && group.ends_with(".lake");
}

}  // namespace edgelog::wire
