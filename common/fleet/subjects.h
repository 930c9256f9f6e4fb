#pragma once
// Subjects of a report's remarks that mean something to its readers.
#include <string_view>

namespace edgelog::fleet {

// The certificate is about to expire. This stays true when the site goes offline, and may be the reason.
inline constexpr std::string_view expiry_subject = "expiry";

}  // namespace edgelog::fleet
