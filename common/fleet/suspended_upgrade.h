#pragma once
// What replaces an upgrade order once the log may have lost its withdrawal: this prefix and the version's number.
// It has no signature, so no site installs it, whichever gateway carries it.
#include <string_view>

namespace edgelog::fleet {

inline constexpr std::string_view suspended_upgrade_prefix = "suspended ";

}  // namespace edgelog::fleet
