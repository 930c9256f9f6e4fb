#pragma once
// `edgelog-agent enrol CODE`: makes the site's key, gets its certificate, and checks that the servers accept it.

namespace edgelog::agent {

// `argv` begins with "enrol". Returns the exit code.
int run_enrol_command(int argc, const char* const* argv);

}  // namespace edgelog::agent
