#include "ops/adapters/zones.h"

#include <cctz/time_zone.h>

#include <algorithm>
#include <cctype>

#include "common/csv/written_time.h"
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

std::optional<std::int64_t> fixed_offset_minutes(std::string_view zone) {
  if (zone.starts_with("UTC") || zone.starts_with("GMT")) zone.remove_prefix(3);
  if (!zone.starts_with('+') && !zone.starts_with('-')) return std::nullopt;
  std::string offset(zone);
  if (offset.size() == 2 || offset.find(':') == 2) offset.insert(1, 1, '0');
  const auto written = csv::read_written_time("00:00" + offset);
  return written ? written->clock->offset_minutes : std::nullopt;
}

MomentsOfLocal moments_in_zone_or_offset(const std::string& zone) {
  const auto minutes = fixed_offset_minutes(zone);
  if (!minutes) return moments_in_zone(zone);
  return [ahead_ms = *minutes * 60'000](std::int64_t ms) { return LocalMoments{ms - ahead_ms, ms - ahead_ms}; };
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
