#include "ops/adapters/zones.h"

#include <cctz/time_zone.h>

#include <algorithm>
#include <cctype>

#include "ops/adapters/local_times.h"

namespace edgelog::ops {
namespace {

bool load_zone(const std::string& zone, cctz::time_zone& loaded) {
  // cctz would take other text for the path of a file.
  const auto allowed = [](unsigned char c) { return std::isalnum(c) || c == '/' || c == '_' || c == '-' || c == '+'; };
  return !zone.empty() && zone.size() < 64 && zone[0] != '/' && std::ranges::all_of(zone, allowed) &&
         cctz::load_time_zone(zone, &loaded);
}

}  // namespace

MinuteOfDay minutes_in_zone(const std::string& zone) {
  cctz::time_zone loaded;
  if (!load_zone(zone, loaded)) return {};
  return [loaded](std::int64_t ms) {
    const cctz::civil_second local = cctz::convert(std::chrono::sys_seconds(std::chrono::seconds(ms / 1000)), loaded);
    return local.hour() * 60 + local.minute();
  };
}

MomentsOfLocal moments_in_zone(const std::string& zone) {
  cctz::time_zone loaded;
  if (!load_zone(zone, loaded)) return {};
  return [loaded](std::int64_t local_ms) {
    const auto found = loaded.lookup(cctz::civil_second(1970, 1, 1, 0, 0, local_ms / 1000));
    return LocalMoments{found.pre.time_since_epoch().count() * 1000 + local_ms % 1000,
                        found.post.time_since_epoch().count() * 1000 + local_ms % 1000};
  };
}

TimeText times_in_zone(const std::string& zone, const std::string& format) {
  cctz::time_zone loaded;
  if (!load_zone(zone, loaded)) return {};
  return [loaded, format](std::int64_t ms) {
    return cctz::format(format, std::chrono::sys_time<std::chrono::milliseconds>(std::chrono::milliseconds(ms)),
                        loaded);
  };
}

}  // namespace edgelog::ops
