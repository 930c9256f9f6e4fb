#pragma once
// The last lines of this process's log, in memory: at most 500, of at most 500 bytes each. Thread-safe.
#include <string>
#include <vector>

namespace edgelog::log {

// Nothing is kept before this call.
void keep_recent_lines();
// The oldest first, as stderr got them, without their line ends.
std::vector<std::string> recent_lines();

}  // namespace edgelog::log
