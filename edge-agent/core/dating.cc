#include "edge-agent/core/dating.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace edgelog::agent {
namespace {

constexpr std::size_t undated_spans_max = 16;            // of a lane
constexpr std::int64_t no_boot = 0;                      // A span with it is never solved.
constexpr Duration unchecked_max = seconds(3 * 86'400);  // By then a poor crystal is almost a minute off.

Lane* lane_with_origin(Stream& stream, ProducerId origin) {
  const auto found = std::ranges::find_if(stream.lanes, [&](const Lane& lane) { return lane.row.origin == origin; });
  return found == stream.lanes.end() ? nullptr : &*found;
}

// A12: no span includes an event that may have been published.
void leave_spans_before(Lane& lane, EventIndex index) {
  std::erase_if(lane.undated, [&](const UndatedSpan& span) { return span.end <= index; });
  if (!lane.undated.empty()) lane.undated.front().first = std::max(lane.undated.front().first, index);
}

// A batch that is renumbered may have been published under its former id.
EventIndex first_never_published(const Lane& lane) {
  EventIndex first = lane.row.first;
  for (const Batch& batch : lane.batches)
    if (batch.row.published || batch.row.anew) first = batch.row.last + 1;
  return first;
}

void note_guess(State& state, Stream& stream) {
  Lane& lane = current_lane(state, stream);
  if (!lane.undated.empty() && lane.undated.back().end == UndatedSpan::open_end) return;
  const ClockRow& clock = state.site_clock.row();
  UndatedSpan span{stream.row.id.value(), lane.row.origin, stream.row.next,
                   UndatedSpan::open_end, clock.boot,      clock.base};
  if (!clock.known) span.earliest = clock.last_known;
  if (lane.undated.size() >= undated_spans_max) {
    span.earliest = lane.undated.back().earliest;
    span.first = lane.undated.back().first;
    span.boot = no_boot;
    lane.undated.pop_back();
  }
  lane.undated.push_back(span);
  state.times_dirty = state.has_guesses = true;
}

// Gaps wait as rows until they are published, so the periods that they name can follow their events.
void correct_gaps(State& state, const Stream& stream, const UndatedSpan& span) {
  Stream& gaps = gaps_stream(state);
  const auto holds = [&](EventIndex index) { return span.first <= index && index < span.end; };
  for (GapRow& row : gaps.gaps) {
    Gap& gap = row.gap;
    const bool made_then = &stream == &gaps && gap.reason == gap_reason::full && holds(row.index);
    const bool of_lane = gap.stream == stream.row.topic && gap.origin == span.origin;
    const bool first = made_then || (of_lane && holds(gap.first)), last = made_then || (of_lane && holds(gap.last));
    if (first && gap.first_time.value() >= 0) gap.first_time = span.correction.of(gap.first_time);
    if (last && gap.last_time.value() >= 0) gap.last_time = span.correction.of(gap.last_time);
    if (first || last) state.journal.add(PutGap{row});
  }
}

void solve_guesses(State& state, Stream& stream, Lane& lane) {
  const ClockRow& clock = state.site_clock.row();
  const auto is_right = [](const UndatedSpan& span) {
    return span.solved && std::abs(span.correction.shift_ms) <= SiteClock::tolerance_ms;
  };
  for (UndatedSpan& span : lane.undated) {
    const auto later = std::ranges::find_if(stream.lanes, [&](const Lane& l) { return l.row.first > span.first; });
    span.end = std::min(span.end, later == stream.lanes.end() ? stream.row.next : later->row.first);
    if (span.solved || span.boot != clock.boot) continue;
    span.solved = true;
    span.correction = {clock.base - span.base};
    if (!is_right(span)) correct_gaps(state, stream, span);
  }
  std::erase_if(lane.undated, [&](const UndatedSpan& span) { return span.first >= span.end || is_right(span); });
}

void correct_drift(State& state, const Stream& stream, Lane& lane, const Correction& drift) {
  const EventIndex first = first_never_published(lane);
  const EventIndex end = lane.undated.empty() ? stream.row.next : lane.undated.front().first;
  if (lane.empty() || first >= end || lane.undated.size() >= undated_spans_max) return;
  lane.undated.insert(lane.undated.begin(),
                      {stream.row.id.value(), lane.row.origin, first, end, no_boot, 0, true, drift});
  correct_gaps(state, stream, lane.undated.front());
}

// A reboot takes away the monotonic clock, by which the drift since `checked` could have been measured.
void doubt_drifted(State& state, const Stream& stream, Lane& lane, WallMillis checked) {
  const EventIndex unpublished = first_never_published(lane);
  EventIndex first = stream.row.next;
  const auto consider = [&](EventIndex index, WallMillis time) {
    if (index >= unpublished && index < first && time > checked + unchecked_max && !undated_span(lane, index))
      first = index;
  };
  for (const Batch& batch : lane.batches) consider(batch.row.first, batch.row.newest);
  for (std::size_t i = 0; i < lane.unsealed.size(); ++i) consider(lane.unsealed[i].index, lane.unsealed[i].timestamp);
  if (first == stream.row.next) return;
  const auto next = std::ranges::upper_bound(lane.undated, first, {}, &UndatedSpan::first);
  const EventIndex end = next == lane.undated.end() ? stream.row.next : next->first;
  lane.undated.insert(next, {stream.row.id.value(), lane.row.origin, first, end, no_boot});
  state.times_dirty = state.has_guesses = true;
}

// The site's time minus the gateways', or 0 while that is tolerated or not known.
std::int64_t skew_ms(const State& state, Moment moment) {
  if (!state.site_clock.is_certain() || !state.clock.known() || state.clock.is_doubted()) return 0;
  const std::int64_t skew = state.site_clock.time(moment).value() - state.clock.time(moment.now).value();
  return std::abs(skew) > SiteClock::skew_tolerated_ms ? skew : 0;
}

void restore_borrowed_ranges(State& state, const std::vector<BorrowedRange>& borrowed_ranges) {
  for (const BorrowedRange& range : borrowed_ranges)
    if (const auto stream = state.streams.find(StreamId{range.stream}); stream != state.streams.end())
      stream->second->borrowed_ranges.push_back(range);
}

}  // namespace

void open_times(State& state, Moment moment, const TimesRow& stored) {
  // Without a boot id, each run counts as a boot.
  const std::int64_t boot = state.config.boot != no_boot ? state.config.boot : -state.opening();
  WallMillis floor{0};
  for (const auto& [id, stream] : state.streams) floor = std::max(floor, stream->row.floor);
  state.site_clock.open(moment, stored.clock, boot, floor);
  for (const UndatedSpan& span : stored.spans) {
    const auto stream = state.streams.find(StreamId{span.stream});
    Lane* const lane = stream == state.streams.end() ? nullptr : lane_with_origin(*stream->second, span.origin);
    if (lane == nullptr) continue;
    lane->undated.push_back(span);
    state.has_guesses = true;
    // Version 0.6 may have run meanwhile, and publishes without looking at spans.
    for (const Batch& batch : lane->batches)
      if (batch.row.published) leave_spans_before(*lane, batch.row.last + 1);
  }
  if (stored.clock.known && stored.clock.boot != boot)
    for (auto& [id, stream] : state.streams)
      for (Lane& lane : stream->lanes)
        doubt_drifted(state, *stream, lane, WallMillis{stored.clock.base + stored.clock.checked_ms});
  for (const HeededErasure& erasure : stored.erasures)
    if (const auto stream = state.streams.find(StreamId{erasure.stream}); stream != state.streams.end())
      stream->second->erasure_heeded = erasure.at;
  restore_borrowed_ranges(state, stored.borrowed_ranges);
  review_time(state, moment);
}

void collect_times(State& state, std::vector<Op>& ops) {
  const bool clock_changed = state.site_clock.take_changed();
  if (!std::exchange(state.times_dirty, false) && !clock_changed) return;
  TimesRow row{state.site_clock.row(), {}, {}};
  for (const auto& [id, stream] : state.streams) {
    for (const Lane& lane : stream->lanes) row.spans.insert(row.spans.end(), lane.undated.begin(), lane.undated.end());
    if (stream->erasure_heeded.value() >= 0) row.erasures.push_back({id.value(), stream->erasure_heeded});
    row.borrowed_ranges.insert(row.borrowed_ranges.end(), stream->borrowed_ranges.begin(),
                               stream->borrowed_ranges.end());
  }
  ops.push_back(PutTimes{std::move(row)});
}

void review_time(State& state, Moment moment) {
  state.site_clock.observe(moment);
  if (!state.site_clock.is_certain()) return;
  const Correction drift = state.site_clock.take_drift();
  if (!std::exchange(state.has_guesses, false) && drift.shift_ms == 0) return;
  for (auto& [id, stream] : state.streams)
    for (Lane& lane : stream->lanes) {
      if (drift.shift_ms != 0) correct_drift(state, *stream, lane, drift);
      solve_guesses(state, *stream, lane);
    }
  // Until this is durable, a power cut would leave those events uncertain.
  state.times_dirty = true;
  state.new_since = std::min(state.new_since, moment.now);
}

// The uplink's sessions start clean, so no message is older than its connection.
void gateway_told_time(State& state, Moment moment, WallMillis gateway_time) {
  if (state.clock.observe_gateway_time(moment, gateway_time)) clock_was_set_back(state);
  const bool was_known = state.site_clock.row().known;
  state.site_clock.observe_gateway_time(moment, gateway_time, moment.now - state.connected_at);
  if (!was_known) state.new_since = std::min(state.new_since, moment.now);  // The next run of this boot needs it.
  review_time(state, moment);
}

WallMillis timestamp_now(State& state, Moment moment, Stream& stream) {
  if (!state.site_clock.is_certain()) note_guess(state, stream);
  const WallMillis time = state.site_clock.time(moment), floor = stream.row.floor;
  return floor.value() - time.value() > SiteClock::tolerance_ms ? time : std::max(floor, time);
}

bool needs_dating(const State& state, Moment moment, const Lane& lane, const BatchRow& row) {
  return undated_span(lane, row.first) != nullptr || skew_ms(state, moment) != 0;
}

Dating date_batch(State& state, Moment moment, Lane& lane, BatchRow& row) {
  const UndatedSpan* const span = undated_span(lane, row.first);
  Dating dating{.skew_ms = skew_ms(state, moment)};
  if (span == nullptr) return dating;
  // Version 0.6 may have stamped it again, or sealed it across the span's end.
  const bool fits = span->solved && row.taken == row.oldest && row.last < span->end;
  if (fits) dating.correction = span->correction;
  dating.uncertain = !fits;
  if (dating.uncertain && state.site_clock.is_certain()) {
    dating.earliest = span->earliest;
    dating.latest = state.site_clock.time(moment);
  }
  for (WallMillis* time : {&row.oldest, &row.newest, &row.taken}) *time = dating.correction.of(*time);
  leave_spans_before(lane, row.last + 1);
  state.times_dirty = true;
  return dating;
}

}  // namespace edgelog::agent
