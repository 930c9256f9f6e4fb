#include "edge-agent/adapters/enrolment/service_control.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <cstdio>

#include "common/io/child.h"
#include "common/io/files.h"

namespace edgelog::agent {
namespace {

constexpr const char* procd_script = "/etc/init.d/edgelog-agent";

bool has_systemd() { return io::file_exists("/run/systemd/system"); }
bool has_procd() { return io::file_exists("/sbin/procd") && io::file_exists(procd_script); }

bool control_service(const char* systemd_verb, const char* procd_verb) {
  if (has_systemd()) return io::succeeds({"systemctl", "--quiet", systemd_verb, "edgelog-agent"});
  return io::succeeds({procd_script, procd_verb});
}

}  // namespace

bool can_control_service() { return ::geteuid() == 0 && (has_systemd() || has_procd()); }

// `restart` succeeds as soon as the process exists, also if it then refuses its settings.
bool start_service() {
  constexpr int checks = 6, pause_ms = 500;
  bool running = control_service("enable", "enable") && control_service("restart", "restart");
  for (int i = 0; running && i < checks; ++i) {
    ::poll(nullptr, 0, pause_ms);
    running = control_service("is-active", "running");
  }
  return running;
}

Error service_failure() {
  return Error{Code::io, fmt::format("the service does not start: see `{} edgelog-agent`",
                                     has_systemd() ? "journalctl -u" : "logread -e")};
}

int command_exit_code(std::string_view command, const Status& status) {
  std::fflush(stdout);
  if (status) return 0;
  fmt::print(stderr, "edgelog-agent {}: {}\n", command, status.error().what);
  return status.error().code == Code::invalid ? 2 : 1;
}

}  // namespace edgelog::agent
