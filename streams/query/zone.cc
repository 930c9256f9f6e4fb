#include "streams/query/zone.h"

#include <cctz/civil_time.h>
#include <cctz/time_zone.h>

#include <cctype>

namespace edgelog::streams {

struct Zone::Rules {
  cctz::time_zone zone = cctz::utc_time_zone();
};

Zone::Zone() : rules_(std::make_shared<Rules>()) {}

std::optional<Zone> Zone::named(const std::string& name) {
  // cctz would also open a path.
  if (name.empty() || std::isupper(static_cast<unsigned char>(name[0])) == 0 || name.find('.') != std::string::npos)
    return std::nullopt;
  auto rules = std::make_shared<Rules>();
  if (!cctz::load_time_zone(name, &rules->zone)) return std::nullopt;
  Zone zone;
  zone.rules_ = std::move(rules);
  return zone;
}

void Zone::become(const Zone& other) { *rules_ = *other.rules_; }

Millis Zone::to_local(Millis time) const {
  const cctz::time_point<cctz::seconds> second(cctz::seconds(divide_down(time, 1'000)));
  return time + Millis{rules_->zone.lookup(second).offset} * 1'000;
}

Millis Zone::from_local(Millis local) const {
  const std::int64_t second = divide_down(local, 1'000);
  const auto found = rules_->zone.lookup(cctz::civil_second(1970, 1, 1) + second);
  if (found.kind == cctz::time_zone::civil_lookup::SKIPPED) return found.trans.time_since_epoch().count() * 1'000;
  return (found.pre.time_since_epoch().count() - second) * 1'000 + local;
}

}  // namespace edgelog::streams
