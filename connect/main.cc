// edgelog-connect: chooses between its commands and the service.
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
  if (config.checks) return connect::try_config(config);
  if (config.removes) return connect::remove_source(config, *config.removes);
  worker::watch_for_pause(argc, argv);
  return connect::run_service(config);
}
