// What the console knows of the whole history of meters, from its caches where it can.
#include <fmt/core.h>

#include "console/meters.h"

namespace edgelog::ops::console {

Status plan_totals(Visit& visit, Cluster& cluster, std::span<const PlannedTotal> totals, use::Unread& missing) {
  const std::int64_t now_ms = io::wall_now().value();
  use::Cache<use::KnownLifetime>& cache = visit.console.meters.lifetimes;
  std::vector<use::MeterUse*> unread;
  std::vector<std::string> keys;
  for (const auto& [known, members] : totals)
    for (use::MeterUse& one : members.size() > 1 ? members : std::span<use::MeterUse>()) {
      std::string key = fmt::format("{} {} {} {}", known->version, one.meter.topic, one.meter.field, one.meter.key);
      if (const auto cached = cache.find(key); cached && now_ms - cached->read_ms < use::Caches::history_fresh_ms) {
        one.lifetime = cached->span;
        continue;
      }
      unread.push_back(&one);
      keys.push_back(std::move(key));
    }
  TRY(use::find_lifetimes(cluster, unread, missing));
  for (std::size_t i = 0; i < unread.size() && !missing.makes_incomplete; ++i)
    if (const auto& lifetime = unread[i]->lifetime) cache.put(keys[i], {*lifetime, now_ms});
  for (const auto& [known, members] : totals)
    use::plan_service(members, moments_in_zone_or_offset(known->zone), now_ms);
  return Ok{};
}

// Between two passes over all of it, only the last days are read.
Status add_archived_meters(Visit& visit, Cluster& cluster, SiteMeters& found) {
  const std::int64_t now_ms = io::wall_now().value();
  use::Cache<use::KnownArchive>& cache = visit.console.meters.archives;
  for (const Topic& topic : visit.snapshot.topics) {
    if (!sees_meter_topic(visit, topic.name)) continue;
    const std::string key = fmt::format("{} {} {}", found.version, topic.name, found.site);
    use::KnownArchive known = cache.find(key).value_or(use::KnownArchive{});
    const bool is_fresh = now_ms - known.read_ms < use::Caches::history_fresh_ms;
    if (!is_fresh) known = {{}, now_ms};
    TRY(use::find_archived_meters(cluster, found.site, topic.name, is_fresh ? now_ms - meter::long_pause_ms : 0,
                                  known.meters));
    cache.put(key, known);
    if (!known.meters.empty()) visit.topics_read.insert(topic.name);
    for (const auto& [one, last_ms] : known.meters) found.meters[one].archived_until_ms = last_ms;
  }
  return Ok{};
}

}  // namespace edgelog::ops::console
