#pragma once
// The record in edgelog.sites that says when a topic was deleted for good. Gateways pass it on, so that no site sends
// that topic's events again (docs/internals/decisions/doubt.md). The value is the time in decimal milliseconds.
#include <string_view>

namespace edgelog::fleet {

inline constexpr std::string_view erased_topic_prefix = "erased/";  // The topic's name follows.
// The same for a deletion that can be undone. Sites keep their copies, but do not refill the topic with them.
inline constexpr std::string_view deleted_topic_prefix = "deleted/";

}  // namespace edgelog::fleet
