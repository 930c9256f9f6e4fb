#pragma once
// The little that the launcher reads of the agent's flags and settings. The rest may be meant for a later version.
#include <string>

namespace edgelog::upgrade {

struct CommandLine {
  std::string config_file = {};
  std::string data = {};
  bool runs_once = false;  // It prints or checks something, or reads stdin, so it cannot be started again.
};

// `argv` ends with a null pointer.
CommandLine read_command_line(const char* const* argv);
// Adds what the file says. `data` stays empty if that cannot be read, which the agent will say.
CommandLine with_settings(CommandLine line);

}  // namespace edgelog::upgrade
