#pragma once
// Finds out until when plain retention has deleted a topic's events, from the log and from its table.
#include "lake/reader/archive.h"

namespace edgelog::ops {

// Events that arrived before this time may be gone from the log. It is 0 if the log has deleted nothing, so a young
// topic lacks nothing. It goes by the retention and not by the oldest event, so a quiet topic lacks nothing recent.
Result<std::int64_t> log_expired_until_ms(Cluster& cluster, const std::string& topic);

// The expired period of the archive's topic, if its selection names a time in it.
Result<std::optional<MissingPeriod>> expired_period(Cluster& cluster, const Archive& archive);

}  // namespace edgelog::ops
