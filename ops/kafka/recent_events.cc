#include "ops/kafka/recent_events.h"

#include <algorithm>

namespace edgelog::ops {

RecentEvents::RecentEvents(const ClusterOptions& login, Search& search, std::vector<TailPart> parts)
    : login_(login), other_(*search.earlier) {
  ASSERT(parts.empty() || !search.newest_first);
  search.earlier = this;
  // What lies below the other's end may be deleted from the log, although a tail has not heard of that yet.
  for (TailPart& part : parts)
    if (const Range range = part.range; range.size() > 0 && range.from >= other_.end(range.partition))
      parts_.emplace(range.partition, std::move(part));
}

const TailPart* RecentEvents::part_at(const Range& range) const {
  const auto found = parts_.find(range.partition);
  if (found == parts_.end()) return nullptr;
  const Range& held = found->second.range;
  return range.from >= held.from && range.from < held.to ? &found->second : nullptr;
}

bool RecentEvents::covers(const std::vector<Range>& ranges) const {
  return std::ranges::all_of(ranges, [this](const Range& range) {
    const TailPart* const part = part_at(range);
    return range.size() == 0 || (part != nullptr && range.to <= part->range.to);
  });
}

std::int64_t RecentEvents::end(PartitionIndex partition) const {
  const auto found = parts_.find(partition);
  return std::max(other_.end(partition), found == parts_.end() ? INT64_MIN : found->second.range.to);
}

// A step is short, because its caller may want only a few events and has a deadline.
Result<EarlierEvents::Step> RecentEvents::read_some(const Search& search, Range& range, std::size_t bytes_max) const {
  constexpr std::int64_t step_events_max = 1'000;
  const TailPart* const part = part_at(range);
  if (part == nullptr) return other_.read_some(search, range, bytes_max);

  Step step;
  Range rest{range.partition, range.from, std::min(range.to, part->range.to)};
  std::size_t held_bytes = 0;
  std::int64_t visited = 0;
  bool is_full = false;
  const auto is_shown = [&](const EventView& event) {
    const auto& shows = login_.shows;
    return !shows ||
           (shows(search.topic, event.producer, std::nullopt) && shows(search.topic, event.producer, event.key()));
  };
  const Reader::Visit visit = [&](const EventView& event) {
    rest.from = event.offset + 1;
    step.reached_ms = event.time_ms;
    if (is_shown(event) && search.matches(event) && !other_.repeats(event))
      held_bytes += step.found.emplace_back(copy_event(event, search.event_bytes_max)).held_bytes;
    is_full = held_bytes > bytes_max || ++visited == step_events_max;
    return !is_full;
  };
  auto batch = std::ranges::upper_bound(part->batches, rest.from, {}, [](const auto& one) { return one->next; });
  for (; batch != part->batches.end() && !is_full; ++batch)
    TRY(Reader::unpack(search.topic, (*batch)->bytes, rest, taken_back_, visit));
  range.from = is_full ? rest.from : rest.to;
  return step;
}

}  // namespace edgelog::ops
