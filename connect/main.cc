// edgelog-connect: chooses between its commands and the service.
#include <fmt/core.h>

#include <csignal>
#include <string_view>

#include "common/worker/pause.h"
#include "connect/worker/applied.h"
#include "connect/worker/removal.h"
#include "connect/worker/service.h"
#include "connect/worker/settings.h"
#include "connect/worker/trial.h"

using namespace edgelog;

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view(argv[1]) == "check") return connect::check_command(argc - 1, argv + 1);
  connect::ConnectConfig config;
  if (const auto code = connect::read_config(argc, argv, config)) return *code;
  std::signal(SIGPIPE, SIG_IGN);
  worker::watch_for_pause(argc, argv);
  // The settings of a rehearsal name the original's brokers, databases and buckets.
  if ((config.checks || config.removes) && worker::is_paused()) {
    fmt::print(stderr, "The settings are valid, but no log or database was reached: this server is {}\n",
               worker::pause_reason);
    return 1;
  }
  if (config.checks) return connect::try_config(config);
  if (config.removes) return connect::remove_source(config, *config.removes);
  return connect::run_service(config);
}
