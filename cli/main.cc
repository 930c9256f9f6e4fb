// edgelog: the command line, the web console and the service that sends alerts.
#include <string_view>

#include "cli/commands/commands.h"
#include "console/console.h"
#include "watch/watch.h"

int main(int argc, char** argv) {
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (first == "console") return edgelog::ops::console::run_console(argc - 1, argv + 1);
  if (first == "watch") return edgelog::ops::watch::run_watch(argc - 1, argv + 1);
  if (first == "alert" && argc > 2 && std::string_view(argv[2]) == "test")
    return edgelog::ops::watch::run_alert_test(argc - 2, argv + 2);
  if (first != "__complete") return edgelog::ops::cli::run_command(argc, argv);
  edgelog::ops::cli::complete({argv + 2, argv + argc});
  return 0;
}
