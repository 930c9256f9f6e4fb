#include "streams/core/timeline.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

// Merges the two neighbours that lose the least precision for their age. Records in order lose only where a long pause
// was.
void merge_stretches(std::vector<Timeline::Stretch>& all) {
  const auto loss = [&](auto first) {
    const auto second = first + 1;
    const Millis span = second->newest - (first == all.begin() ? 0 : (first - 1)->newest);
    const Millis age = all.back().newest - second->newest + 1;
    return (100'000 * std::min(span, std::max(first->behind, second->behind)) + 1'000 * span) / age;
  };
  auto best = all.begin();
  for (auto first = best; first + 2 != all.end(); ++first)
    if (loss(first) < loss(best)) best = first;
  (best + 1)->behind = std::max((best + 1)->behind, best->behind);
  all.erase(best);
}

}  // namespace

void Timeline::add(std::int64_t offset, Millis timestamp, const Windows& windows) {
  const Millis newest = stretches.empty() ? no_time : stretches.back().newest;
  if (timestamp > newest && windows.pane_of(timestamp) > newest) stretches.emplace_back();
  Stretch& last = stretches.back();
  last = {offset + 1, std::max(newest, timestamp), std::max(last.behind, newest - timestamp)};
  if (stretches.size() > stretches_max) merge_stretches(stretches);
}

Millis Timeline::newest_until(std::int64_t end) const {
  const auto found = std::ranges::lower_bound(stretches, end, {}, &Stretch::end);
  return found == stretches.end() ? end_of_time : found->newest;
}

Timeline::Bounds Timeline::newest_before(std::int64_t offset, Millis timestamp) const {
  Millis earlier = no_time;
  for (const Stretch& stretch : stretches) {
    if (offset < stretch.end) return {earlier, std::min(stretch.newest - stretch.behind, timestamp) + stretch.behind};
    earlier = stretch.newest;
  }
  return {earlier, earlier};
}

}  // namespace edgelog::streams
