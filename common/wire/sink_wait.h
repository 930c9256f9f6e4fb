#pragma once
// Where a lake keeps a topic, retention waits for its sinks as it does for the lake (lake_wait.h).
#include <string_view>

#include "common/wire/lake_wait.h"

namespace edgelog::wire {

// Kafka Connect names the groups of its sinks likewise.
constexpr bool is_group_of_sink(std::string_view group) {
  return group.starts_with("connect-") && !is_group_of_lake(group) && !group.ends_with(".source");
}

// As in common/text/connect_marks.h, which the brokers' cores may not include.
inline constexpr std::string_view database_sink_metadata = R"({"v":1,"position":"database"})";

// Retention waits by the offsets of a group, so those of a lake or a database sink must outlast any stop.
constexpr bool outlasts_any_stop(std::string_view group, std::string_view offset_metadata) {
  return is_group_of_lake(group) || (is_group_of_sink(group) && offset_metadata == database_sink_metadata);
}

}  // namespace edgelog::wire
