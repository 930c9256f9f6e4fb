#pragma once
// `edgelog-streams try`: runs one query over recorded or real records, and writes nothing to the log.

namespace edgelog::streams {

// `argv[0]` is "try". Exit codes: 0; 1 if the run fails or differs from --expect; 2 for a wrong query or flag.
int try_command(int argc, const char* const* argv);

}  // namespace edgelog::streams
