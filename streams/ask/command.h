#pragma once
// `edgelog-streams ask`: answers one question for `edgelog query`, and writes nothing to the log.

namespace edgelog::streams {

// `argv[0]` is "ask". Exit codes: 0; 1 if the run fails; 2 for a wrong SELECT or flag.
int ask_command(int argc, const char* const* argv);

}  // namespace edgelog::streams
