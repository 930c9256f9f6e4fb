// How a download writes times and separates cells. The browser knows both from its user's settings.
#include "console/visit.h"
#include "ops/adapters/zones.h"

namespace edgelog::ops::console {

std::function<std::string(std::int64_t ms)> time_writer(const http::Request& request) {
  TimeText local = times_in_zone(std::string(request.parameter("zone")), "%Y-%m-%d %H:%M:%E3S");
  return local ? local : times_in_zone("UTC", "%Y-%m-%dT%H:%M:%E3SZ");
}

char separator_of(const http::Request& request) { return request.parameter("separator") == ";" ? ';' : ','; }

}  // namespace edgelog::ops::console
