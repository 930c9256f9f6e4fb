#include "edge-agent/mapping/device_time_zone.h"

#include <cctz/civil_time.h>
#include <cctz/time_zone.h>

namespace edgelog::agent {

struct TimeZone::State {
  cctz::time_zone zone;
};

std::shared_ptr<const TimeZone> TimeZone::load(const std::string& name) {
  auto state = std::make_shared<State>();
  // Debian has a link of that name among its zones, but the agent's archive has none.
  if (name.empty() || !cctz::load_time_zone(name == "localtime" ? "/etc/localtime" : name, &state->zone))
    return nullptr;
  return std::shared_ptr<const TimeZone>(new TimeZone(std::move(state)));
}

WallMillis TimeZone::to_utc(WallMillis local, WallMillis latest) const {
  std::int64_t seconds = local.value() / 1000, fraction = local.value() % 1000;
  if (fraction < 0) {
    fraction += 1000;
    --seconds;
  }
  const auto found = state_->zone.lookup(cctz::civil_second(1970, 1, 1) + seconds);
  const auto at = [&](cctz::time_point<cctz::seconds> point) {
    return WallMillis{point.time_since_epoch().count() * 1000 + fraction};
  };
  const WallMillis later = at(found.post);
  return found.kind == cctz::time_zone::civil_lookup::REPEATED && later <= latest ? later : at(found.pre);
}

// A device that has not changed to summer time still says so, and its time is then right.
std::optional<WallMillis> TimeZone::to_utc(WallMillis local, std::string_view abbreviation) const {
  for (const std::int64_t days : {0, -1, 1, -90, 90, -180, 180, -270, 270}) {
    const cctz::time_point<cctz::seconds> at(cctz::seconds(local.value() / 1000 + days * 86'400));
    if (const auto found = state_->zone.lookup(at); abbreviation == found.abbr)
      return WallMillis{local.value() - std::int64_t{found.offset} * 1000};
  }
  return std::nullopt;
}

}  // namespace edgelog::agent
