#pragma once
// States like those of operator_configs.h, by which a client that polls learns what it need not ask again. It reads a
// digest before the answers that it stands for, and only compares it with the last one. Brokers before version 0.10 do
// not know them.
#include <cstddef>
#include <string_view>

#include "common/base/ids.h"

namespace edgelog::wire {

// It changes with this broker's answer to Metadata, with the settings of a topic, and with any right. It is empty while
// a cluster has a fault, since that may come and go between two digests. The broker resource without a name has this
// state too, and stands for the broker that is asked.
inline constexpr std::string_view metadata_digest_state = "edgelog.state.digest.metadata";
// A stamp, which may be empty, and after it a comma and a digest for each group of topics. That changes with this
// broker's answer to ListOffsets about the start or the end of one of their partitions. The client appends its last
// stamp to this name, and gets only that stamp if no offset has moved since.
inline constexpr std::string_view offset_digests_state = "edgelog.state.digest.offsets.";

inline constexpr std::size_t digest_groups = 256;
constexpr std::size_t digest_group(const Uuid& topic) { return std::to_integer<std::size_t>(topic.back()); }

}  // namespace edgelog::wire
