#include "edge-agent/core/delivered.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace edgelog::agent {
namespace {

using IndexRange = std::pair<EventIndex, EventIndex>;  // both included

// The offset of a span that a gap has named. It is remembered, since a later restore may lose that gap.
constexpr Offset named_as_lost{-1};
// The offset of a span that is being refilled. take_lost() lowers it to the end of the look.
constexpr Offset anywhere{INT64_MAX / 2};

bool is_named(const DeliveredSpan& span) { return span.offset == named_as_lost; }

// In the log, it stands before the span with the earlier events.
bool is_ahead(const std::vector<DeliveredSpan>& spans, std::size_t at) {
  return at > 0 && !is_named(spans[at]) && spans[at].offset < spans[at - 1].offset;
}

// Merging across a hole counts events that were never acknowledged. Merging a span that is ahead lets a loss of the
// earlier events pass for retention, and merging origins lets another life's events pass for ours. Otherwise the price
// is the precision of a gap's first time, relative to its age.
std::tuple<bool, bool, std::int64_t> price_of_merging(const std::vector<DeliveredSpan>& spans, std::size_t at) {
  constexpr std::int64_t hour_ms = 3'600'000, second_ms = 1'000;
  const DeliveredSpan &a = spans[at], &b = spans[at + 1];
  const WallMillis newest = spans.back().last_time;
  const std::int64_t age = std::max<std::int64_t>(0, newest.value() - b.last_time.value());
  const std::int64_t length = std::clamp<std::int64_t>(b.last_time.value() - a.first_time.value(), 0, INT64_MAX / 1024);
  return {a.last + 1 < b.first || is_named(a) != is_named(b) || is_ahead(spans, at) || is_ahead(spans, at + 1),
          a.origin != b.origin && age < hour_ms, 1024 * length / (age + second_ms)};
}

void merge_cheapest_spans(std::vector<DeliveredSpan>& spans) {
  std::size_t cheapest = 0;
  for (std::size_t at = 1; at + 1 < spans.size(); ++at)
    if (price_of_merging(spans, at) < price_of_merging(spans, cheapest)) cheapest = at;
  const auto best = spans.begin() + static_cast<std::ptrdiff_t>(cheapest);
  const DeliveredSpan &a = best[0], &b = best[1];
  *best = {a.origin == b.origin ? a.origin : no_producer,
           a.first,
           std::max(a.last, b.last),
           std::min(a.first_time, b.first_time),
           std::max(a.last_time, b.last_time),
           std::max(a.offset, b.offset)};
  spans.erase(best + 1);
}

// The log is unchanged up to where such a look begins.
bool precedes_look(const DeliveredSpan& span, const uplink::LookAnswer& answer) {
  return span.offset <= answer.from && answer.from > answer.log_start;
}

// The parts of a span that the look has read, ascending.
std::vector<IndexRange> read_of(const DeliveredSpan& span, const uplink::LookAnswer& answer) {
  std::vector<IndexRange> seen;
  for (const uplink::Sighting& s : answer.sightings) {
    const bool ours = span.origin == no_producer || s.origin == span.origin;
    if (!s.is_fence && ours && s.first <= span.last && s.last >= span.first)
      seen.emplace_back(std::max(s.first, span.first), std::min(s.last, span.last));
  }
  std::ranges::sort(seen);
  return seen;
}

// The parts of a span that stand in the log, ascending.
std::vector<IndexRange> sighted_of(const DeliveredSpan& span, const uplink::LookAnswer& answer) {
  if (span.offset >= answer.log_start && precedes_look(span, answer)) return {{span.first, span.last}};
  return read_of(span, answer);
}

struct CheckedSpans {
  const StreamRow& row;
  std::vector<DeliveredSpan> kept = {};
  std::vector<Gap> gaps = {};

  void keep(DeliveredSpan span, EventIndex first, EventIndex last) {
    span.first = first;
    span.last = last;
    if (first <= last) note_delivered(kept, span);
  }
  void lose(DeliveredSpan span, EventIndex first, EventIndex last) {
    if (first > last) return;
    span.offset = named_as_lost;
    keep(span, first, last);
    if (gaps.empty() || gaps.back().last + 1 != first)
      gaps.push_back({gap_reason::log_went_back, row.topic, span.origin, first, last, 0, span.first_time});
    Gap& gap = gaps.back();
    gap.origin = span.origin;
    gap.last = last;
    gap.count = last - gap.first + 1;
    gap.last_time = std::max(gap.last_time, span.last_time);
  }
};

}  // namespace

void note_delivered(std::vector<DeliveredSpan>& spans, const DeliveredSpan& span) {
  const auto added = spans.insert(std::ranges::upper_bound(spans, span.first, {}, &DeliveredSpan::first), span);
  // Later events stand before a late batch, and a look that began at it would miss them. So its offset is not kept.
  if (added + 1 != spans.end() && !is_named(span)) added->offset = span.offset + 1;
  if (spans.size() <= delivered_spans_max) return;
  while (spans.size() > delivered_spans_merged) merge_cheapest_spans(spans);
}

Offset offset_of_found(const uplink::LookAnswer& answer, ProducerId origin, EventIndex index) {
  const auto holder = std::ranges::find_if(answer.sightings, [&](const uplink::Sighting& s) {
    return !s.is_fence && (origin == no_producer || s.origin == origin) && s.first <= index && index <= s.last;
  });
  if (holder == answer.sightings.end()) return answer.to;
  // The earlier events may be of an earlier run, and so of another origin.
  const bool is_overtaking = std::ranges::any_of(answer.sightings, [&](const uplink::Sighting& s) {
    return !s.is_fence && s.last < index && s.offset > holder->offset;
  });
  return answer.to + (is_overtaking ? -2 : -1);
}

Offset look_back_from(const StreamRow& row, Offset limit) {
  Offset from{0};
  for (const DeliveredSpan& span : row.delivered)
    if (span.offset <= limit) from = std::max(from, span.offset);
  return from;
}

bool covers_the_loss(const StreamRow& row, const uplink::LookAnswer& answer) {
  const auto first = std::ranges::find(answer.sightings, answer.from, &uplink::Sighting::offset);
  const auto ends_there = [&](const DeliveredSpan& span) {
    return span.offset == answer.from && span.first <= first->first && first->first <= span.last &&
           (span.origin == no_producer || span.origin == first->origin);
  };
  // A look from exactly the log's start would not show that retention may have removed what landed below it.
  if (answer.from < answer.log_start || answer.from == Offset{0}) return true;
  // A copy that was on its way may land at its old offset, whatever the log has lost before it.
  if (answer.found_epoch > row.intact_epoch) return false;
  return first != answer.sightings.end() && !first->is_fence && std::ranges::any_of(row.delivered, ends_there);
}

bool finds_all_above(const StreamRow& row, const uplink::LookAnswer& answer, Offset offset) {
  // Retention may have taken the beginning of the oldest span that is left.
  bool is_at_start = answer.log_start > Offset{0} && answer.from <= answer.log_start;
  for (const DeliveredSpan& span : row.delivered) {
    if (span.offset < answer.log_start) continue;
    const bool may_be_cut = std::exchange(is_at_start, false);
    if (span.offset <= offset) continue;
    const std::vector<IndexRange> seen = read_of(span, answer);
    EventIndex next = may_be_cut && !seen.empty() ? seen.front().first : span.first;
    for (const auto& [first, last] : seen)
      if (first <= next) next = std::max(next, last + 1);
    if (next <= span.last) return false;
  }
  return true;
}

std::optional<CutSpan> cut_span(const StreamRow& row, const uplink::LookAnswer& answer) {
  const auto oldest = std::ranges::find_if(row.delivered, [&](auto& span) { return span.offset >= answer.log_start; });
  if (answer.from >= answer.log_start || oldest == row.delivered.end() || oldest->offset == anywhere)
    return std::nullopt;
  const std::vector<IndexRange> seen = sighted_of(*oldest, answer);
  if (seen.empty() || seen.front().first == oldest->first) return std::nullopt;
  const auto found = std::ranges::find_if(
      answer.sightings, [&](const uplink::Sighting& s) { return !s.is_fence && s.first == seen.front().first; });
  return CutSpan{oldest->first, found->offset};
}

std::vector<Gap> take_lost(StreamRow& row, const uplink::LookAnswer& answer) {
  CheckedSpans checked{row};
  bool seen_any = false, expired_any = false;
  EventIndex last_seen{-1}, last_expired{-1};
  for (const DeliveredSpan& span : row.delivered) {
    if (is_named(span)) continue;
    if (!sighted_of(span, answer).empty())
      last_seen = span.last;
    else if (span.offset < answer.log_start)
      last_expired = span.last;
  }
  for (DeliveredSpan span : row.delivered) {
    // Its gap went out with the events that follow it, so it has shared their fate.
    if (is_named(span) && span.last < std::max(last_seen, last_expired)) {
      if (span.last > last_expired) checked.keep(span, span.first, span.last);
      continue;
    }
    const std::vector<IndexRange> seen = sighted_of(span, answer);
    if (seen.empty() && !is_named(span) && span.offset < answer.log_start) {
      expired_any = true;
      continue;
    }
    // Retention may have taken the beginning of the oldest span that is left.
    const bool is_oldest = !seen_any && checked.gaps.empty() && answer.log_start > Offset{0} && span.offset < anywhere;
    EventIndex next = is_oldest && !seen.empty() ? seen.front().first : span.first;
    // What the look has read may have moved, also upwards: as a late copy, or in the refill of another life.
    const bool may_have_moved = is_named(span) || !precedes_look(span, answer);
    for (const auto& [first, last] : seen) {
      if (may_have_moved) span.offset = offset_of_found(answer, span.origin, first);
      checked.lose(span, next, first + -1);
      checked.keep(span, std::max(next, first), last);
      next = std::max(next, last + 1);
    }
    checked.lose(span, next, span.last);
    seen_any = seen_any || !seen.empty();
  }
  // Without a survivor, the restore may as well have taken what now lies below the log's start.
  if (expired_any && !seen_any && !checked.gaps.empty()) checked.gaps.front().first = EventIndex{-1};
  row.delivered = std::move(checked.kept);
  row.went_back = false;
  row.epoch_change = EpochChange::none;
  return std::move(checked.gaps);
}

std::optional<Loss> loss_at_end(const StreamRow& row, const uplink::LookAnswer& answer) {
  EventIndex survivor{-1};
  for (const DeliveredSpan& span : row.delivered)
    for (const auto& [first, last] : sighted_of(span, answer)) survivor = std::max(survivor, last);
  StreamRow trial = row;
  const std::vector<Gap> gaps = take_lost(trial, answer);
  const auto gap = std::ranges::find_if(gaps, [&](const Gap& each) { return each.last > survivor; });
  if (gap == gaps.end()) return std::nullopt;
  const EventIndex first = std::max(survivor, gap->last + -gap->count) + 1;
  return Loss{first, gaps.back().last, gaps.back().last_time, survivor.value() >= 0};
}

void expect_at_new_offsets(StreamRow& row, EventIndex first) {
  std::vector<DeliveredSpan> spans;
  for (DeliveredSpan span : row.delivered) {
    if (span.first < first && first <= span.last && span.offset != anywhere) {
      spans.emplace_back(span).last = first + -1;
      span.first = first;
    }
    if (span.first >= first) span.offset = anywhere;
    spans.push_back(span);
  }
  row.delivered = std::move(spans);
}

void forget_offsets(StreamRow& row) {
  for (DeliveredSpan& span : row.delivered)
    if (!is_named(span)) span.offset = anywhere;
}

std::optional<WallMillis> delivering_since(const StreamRow& row) {
  const auto span = std::ranges::find_if_not(row.delivered, is_named);
  return span == row.delivered.end() ? std::nullopt : std::optional(span->last_time);
}

}  // namespace edgelog::agent
