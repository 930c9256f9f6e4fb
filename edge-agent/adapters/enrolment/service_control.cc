#include "edge-agent/adapters/enrolment/service_control.h"

#include <fmt/core.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>

#include "common/io/files.h"

namespace edgelog::agent {
namespace {

bool systemctl(const char* verb) {
  return in_child_process(
             [verb] { return ::execlp("systemctl", "systemctl", "--quiet", verb, "edgelog-agent", nullptr); }) == 0;
}

}  // namespace

bool can_control_service() { return ::geteuid() == 0 && io::file_exists("/run/systemd/system"); }

// `restart` succeeds as soon as the process exists, also if it then refuses its settings.
bool start_service() {
  constexpr int checks = 6, pause_ms = 500;
  bool running = systemctl("enable") && systemctl("restart");
  for (int i = 0; running && i < checks; ++i) {
    ::poll(nullptr, 0, pause_ms);
    running = systemctl("is-active");
  }
  return running;
}

int in_child_process(const std::function<int()>& work) {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(work());
  int status = 0;
  return child > 0 && ::waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

int command_exit_code(std::string_view command, const Status& status) {
  std::fflush(stdout);
  if (status) return 0;
  fmt::print(stderr, "edgelog-agent {}: {}\n", command, status.error().what);
  return status.error().code == Code::invalid ? 2 : 1;
}

}  // namespace edgelog::agent
