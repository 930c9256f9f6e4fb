#include "streams/core/ranges.h"

#include <algorithm>

namespace edgelog::streams {

Range hull_of(Range one, Range other) {
  if (one.empty() || other.empty()) return one.empty() ? other : one;
  return {std::min(one.from, other.from), std::max(one.to, other.to)};
}

void Ranges::add(Range range) {
  if (range.from >= range.to) return;
  const auto first = std::find_if(ranges_.begin(), ranges_.end(), [&](Range other) { return other.to >= range.from; });
  auto last = first;
  for (; last != ranges_.end() && last->from <= range.to; ++last)
    range = {std::min(range.from, last->from), std::max(range.to, last->to)};
  ranges_.insert(ranges_.erase(first, last), range);
  while (ranges_.size() > count_max) fill_narrowest_gap();
}

void Ranges::add(const Ranges& other) {
  for (const Range range : other.ranges_) add(range);
}

void Ranges::fill_narrowest_gap() {
  const auto gap_before = [](auto range) { return range->from - (range - 1)->to; };
  auto narrowest = ranges_.begin() + 1;
  for (auto range = narrowest; range != ranges_.end(); ++range)
    if (gap_before(range) < gap_before(narrowest)) narrowest = range;
  (narrowest - 1)->to = narrowest->to;
  ranges_.erase(narrowest);
}

// The rest is not passed through add(), which could fill the new gap again.
Ranges Ranges::take(Range range) {
  Ranges taken;
  if (range.from >= range.to) return taken;
  std::vector<Range> rest;
  for (const auto [from, to] : ranges_) {
    if (from < range.from) rest.push_back({from, std::min(to, range.from)});
    if (to > range.to) rest.push_back({std::max(from, range.to), to});
    taken.add({std::max(from, range.from), std::min(to, range.to)});
  }
  ranges_ = std::move(rest);
  return taken;
}

std::optional<Millis> Ranges::first_from(Millis time) const {
  for (const Range range : ranges_)
    if (range.to > time) return std::max(range.from, time);
  return std::nullopt;
}

std::int64_t Ranges::count(const Windows& windows) const {
  std::int64_t sum = 0;
  for (const Range range : ranges_) sum += windows.count(range.from, range.to);
  return sum;
}

}  // namespace edgelog::streams
