#include "cloud-broker/sites/time_spans.h"

#include <algorithm>

namespace edgelog::broker::site_index {

void TimeSpans::add(Span span) {
  if (span.last < span.first) return;
  const auto first = std::ranges::lower_bound(spans_, span.first, {}, &Span::last);
  const auto end = std::ranges::upper_bound(spans_, span.last, {}, &Span::first);
  if (first == end) {
    spans_.insert(first, span);
    if (spans_.size() > count_max) join_nearest();
    return;
  }
  *first = {std::min(span.first, first->first), std::max(span.last, std::prev(end)->last)};
  spans_.erase(first + 1, end);
}

void TimeSpans::join_nearest() {
  // A producer chooses its timestamps, so a signed difference could overflow.
  const auto gap_before = [](auto span) {
    return static_cast<std::uint64_t>(span->first) - static_cast<std::uint64_t>(std::prev(span)->last);
  };
  auto nearest = spans_.begin() + 1;
  for (auto span = nearest + 1; span != spans_.end(); ++span)
    if (gap_before(span) < gap_before(nearest)) nearest = span;
  std::prev(nearest)->last = nearest->last;
  spans_.erase(nearest);
}

bool TimeSpans::meets(const sites::Period& period) const {
  const auto overlaps = [&](const Span& span) {
    return span.last >= period.from_ms && (span.first < period.to_ms || !period.has_end());
  };
  return std::ranges::any_of(spans_, overlaps);
}

}  // namespace edgelog::broker::site_index
