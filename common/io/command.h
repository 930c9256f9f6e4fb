#pragma once
// Runs a command of the operator's that prints a secret. Any thread.
#include <atomic>
#include <string>

#include "common/base/result.h"

namespace edgelog::io {

// Returns what /bin/sh prints for it. Its errors go to our log. It is killed after 30 s or 64 KiB, or once `stop` is
// set.
Result<std::string> output_of_command(const std::string& command, const std::atomic<bool>* stop = nullptr);

}  // namespace edgelog::io
