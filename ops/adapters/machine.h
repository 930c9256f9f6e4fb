#pragma once
// Files and programs of the machine on which the command runs.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops {

// One line, durable, readable only by the owner. Under sudo, a file in the caller's own folder is the caller's.
// Code::exists leaves the file as it is.
Status create_secret_file(const std::string& path, std::string_view secret);

// If this process is root and a systemd service runs as another user, it becomes that user, with the user's groups.
// Returns the user's name, or nothing if the process stays what it is.
Result<std::string> become_user_of(std::string_view service);

// Forks, before any thread has started. The child returns nothing, and the parent waits and returns its exit code.
std::optional<int> continue_in_child();

// Replaces this process by another program of the installation, or else of PATH.
// Returns only if that fails: Code::not_found if it is not installed.
Error hand_over(std::string_view program, std::vector<std::string> arguments);

}  // namespace edgelog::ops
