#pragma once
// `edgelog-streams reload`, which `systemctl reload` runs: sends SIGHUP to $MAINPID, and waits for the outcome.

namespace edgelog::streams {

// `argv[0]` is "reload", and the flags are those of the service. Exit code 1 unless each query runs as its file says.
int reload_command(int argc, const char* const* argv);

}  // namespace edgelog::streams
