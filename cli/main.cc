// edgelog: the command line and the web console.
#include <string_view>

#include "cli/commands/commands.h"
#include "cli/console/console.h"

int main(int argc, char** argv) {
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (first == "console") return edgelog::cli::run_console(argc - 1, argv + 1);
  if (first != "__complete") return edgelog::cli::run_command(argc, argv);
  edgelog::cli::complete({argv + 2, argv + argc});
  return 0;
}
