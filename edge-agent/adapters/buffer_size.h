#pragma once
// The limit of the agent's log where `log_bytes_max` is not set. A new site takes a share of its disk once, and keeps
// that figure: a limit that fell at a later start would drop a backlog.
#include <algorithm>
#include <cstdint>
#include <string>

namespace edgelog::agent {

// Half of the free space, so that the rest is the system's. The upper bound limits the memory for a full log's batches.
constexpr std::int64_t buffer_share_of(std::int64_t free_bytes) {
  return std::clamp<std::int64_t>(free_bytes / 2, 64 << 20, std::int64_t{8} << 30);
}

// What the data folder has recorded. Without a log there, it records the share now. A log that is older than such
// records keeps `former_bytes`.
std::int64_t settle_buffer_bytes(const std::string& data, std::int64_t former_bytes);

}  // namespace edgelog::agent
