#pragma once
// Client ids, and names of client software (KIP-511), to which our broker reacts.
#include <string_view>

namespace edgelog {

// A client of this name is offered Metadata only up to version 9, the last one without topic ids.
// docs/internals/decisions/connect.md gives the reason.
inline constexpr std::string_view software_without_topic_ids = "edgelog-without-topic-ids";

// The client id of `edgelog status`, the console and `watch`. Default quotas spare it if its login may see the cluster.
inline constexpr std::string_view monitor_client_id = "edgelog-monitor";

}  // namespace edgelog
