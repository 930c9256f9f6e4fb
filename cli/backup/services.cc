#include "cli/backup/services.h"

#include <fmt/ranges.h>

#include "common/io/child.h"
#include "common/io/files.h"

namespace edgelog::backup {
namespace {

Status systemctl(std::vector<std::string> words, const std::vector<std::string>& units = {}) {
  words.insert(words.begin(), "systemctl");
  words.insert(words.end(), units.begin(), units.end());
  if (io::succeeds(words)) return Ok{};
  return Error{Code::io, fmt::format("`{}` failed", fmt::join(words, " "))};
}

}  // namespace

Result<std::vector<std::string>> stop_services() {
  std::vector<std::string> running;
  if (!io::file_exists("/run/systemd/system")) return running;
  for (const char* name : {"connect", "streams", "console", "watch", "gateway", "enrol", "mqtt", "broker"}) {
    const std::string unit = fmt::format("edgelog-{}.service", name);
    // A service that keeps failing is not active, but would start in the middle of the restore.
    if (systemctl({"is-active", "--quiet", unit}) ||
        io::file_exists("/etc/systemd/system/multi-user.target.wants/" + unit))
      running.push_back(unit);
  }
  if (!running.empty()) TRY(systemctl({"stop"}, running));
  return running;
}

Status start_services(const std::vector<std::string>& units) {
  if (units.empty()) return Ok{};
  TRY(systemctl({"daemon-reload"}));
  return systemctl({"start"}, units);
}

}  // namespace edgelog::backup
