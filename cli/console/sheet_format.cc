// How a download writes times and separates cells. The browser knows both from its user's settings.
#include <cctz/time_zone.h>

#include <cctype>

#include "cli/console/visit.h"

namespace edgelog::cli {

std::function<std::string(std::int64_t ms)> time_writer(const http::Request& request) {
  const std::string name(request.parameter("zone"));
  // cctz would take other text for the path of a file.
  const auto allowed = [](unsigned char c) { return std::isalnum(c) || c == '/' || c == '_' || c == '-' || c == '+'; };
  cctz::time_zone zone = cctz::utc_time_zone();
  const bool known = !name.empty() && name.size() < 64 && name[0] != '/' && std::ranges::all_of(name, allowed) &&
                     cctz::load_time_zone(name, &zone);
  return [zone, known](std::int64_t ms) {
    const std::chrono::sys_time<std::chrono::milliseconds> at{std::chrono::milliseconds(ms)};
    return cctz::format(known ? "%Y-%m-%d %H:%M:%E3S" : "%Y-%m-%dT%H:%M:%E3SZ", at, zone);
  };
}

char separator_of(const http::Request& request) { return request.parameter("separator") == ";" ? ';' : ','; }

}  // namespace edgelog::cli
