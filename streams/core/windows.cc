#include "streams/core/windows.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

using WindowTime = Millis (Windows::*)(Millis) const;

Millis earliest_of(const std::vector<Windows>& zones, WindowTime ask, Millis time) {
  Millis earliest = (zones.front().*ask)(time);
  for (std::size_t i = 1; i < zones.size(); ++i) earliest = std::min(earliest, (zones[i].*ask)(time));
  return earliest;
}

Millis latest_of(const std::vector<Windows>& zones, WindowTime ask, Millis time) {
  Millis latest = (zones.front().*ask)(time);
  for (std::size_t i = 1; i < zones.size(); ++i) latest = std::max(latest, (zones[i].*ask)(time));
  return latest;
}

}  // namespace

Windows Windows::of_all(std::vector<Windows> of_each_zone) {
  Windows all = of_each_zone.at(0);
  if (of_each_zone.size() > 1) all.zones = std::make_shared<const std::vector<Windows>>(std::move(of_each_zone));
  return all;
}

Millis Windows::latest_pane(Millis time) const { return latest_of(*zones, &Windows::pane_of, time); }
Millis Windows::earliest_next(Millis time) const { return earliest_of(*zones, &Windows::next, time); }
Millis Windows::latest_end(Millis window) const { return latest_of(*zones, &Windows::end_of, window); }
Millis Windows::earliest_containing(Millis time) const { return earliest_of(*zones, &Windows::first_containing, time); }

// Walking through years would take too long for a figure that is only shown.
std::int64_t Windows::count_in_zones(Millis from, Millis to) const {
  constexpr std::int64_t walked_max = 100;
  std::int64_t sum = 0, distinct = 0;
  for (const Windows& zone : *zones) sum += zone.count(from, to);
  if (sum > walked_max || sum < 0) return sum;
  for (Millis window = first_from(from); window < to; window = next(window)) ++distinct;
  return distinct;
}

}  // namespace edgelog::streams
