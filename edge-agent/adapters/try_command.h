#pragma once
// `edgelog-agent try`: shows what a mapping makes of messages, without a log or a cloud.

namespace edgelog::agent {

// argv[0] is "try". Returns the exit code.
int run_try_command(int argc, const char* const* argv);

}  // namespace edgelog::agent
