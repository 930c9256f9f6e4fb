#include "watch/new_limits.h"

#include <ranges>

#include "ops/devices/whole_device.h"

namespace edgelog::ops::watch {

void NewLimits::note(json::Reader& reader, const EventView& record) {
  const std::string devices = rules_.read(reader, record);
  if (!devices.empty() && record.record.value) starts_.insert(devices.substr(0, devices.find_first_of("/*")));
}

// The value of a device that is silent or offline is too old to raise an alarm.
void NewLimits::add_places_of(const Registry& registry, const Registry::Sites::value_type& site) {
  for_each_device(site.second, [&](const WholeDevice& device) {
    if (device.silent() || device.offline()) return;
    for (const Device* key : device.keys)
      for (const Latest& latest : std::views::reverse(key->latest))
        if (const auto& source = registry.source(latest.source);
            !rules_.matching(site.first + '/' + key->name, source.topic).empty())
          places_.emplace_back(source, latest.offset);
  });
}

EventPlaces NewLimits::next_places(const Registry& registry) {
  // Each place costs the thread for alarms a fetch.
  constexpr std::size_t portion_max = 100, sites_at_once_max = 1000;
  const Registry::Sites& all = registry.sites();
  for (const std::string& start : std::exchange(starts_, {}))
    for (auto site = all.lower_bound(start); site != all.end() && site->first.starts_with(start); ++site)
      sites_.insert(site->first);
  for (std::size_t i = 0; i < sites_at_once_max && !sites_.empty() && places_.size() < portion_max; ++i)
    if (const auto site = all.find(sites_.extract(sites_.begin()).value()); site != all.end())
      add_places_of(registry, *site);
  if (sites_.empty()) rules_ = {};
  const auto end = places_.begin() + static_cast<std::ptrdiff_t>(std::min(portion_max, places_.size()));
  EventPlaces portion(places_.begin(), end);
  places_.erase(places_.begin(), end);
  return portion;
}

}  // namespace edgelog::ops::watch
