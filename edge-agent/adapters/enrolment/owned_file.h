#pragma once
// Writes the agent's files from a command that runs as root.
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::agent {

// Like io::replace_file(), but the file keeps its owner and mode. A new one is private to the owner of `model`.
Status replace_for_owner(const std::string& named, std::string_view content, const std::string& model);

}  // namespace edgelog::agent
