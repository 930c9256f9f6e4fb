#pragma once
// The key of a command, in which the names of both site and device may have slashes.
#include <string>
#include <string_view>

namespace edgelog::fleet {

// As command_fault(), for a key that begins with `site`.
std::string command_fault_at(std::string_view site, std::string_view key, std::string_view value);

}  // namespace edgelog::fleet
