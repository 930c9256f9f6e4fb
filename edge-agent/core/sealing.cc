#include "edge-agent/core/sealing.h"

#include <algorithm>

#include "common/base/assert.h"
#include "edge-agent/core/dating.h"
#include "edge-agent/core/pace.h"

namespace edgelog::agent {
namespace {

// Rules 6 and 8: timestamps of now for what was refused for its own, and for what grew old before its first publish.
WallMillis stamp_for(const State& state, Moment moment, const Lane& lane, EventIndex first, WallMillis oldest,
                     WallMillis newest) {
  const bool refused = first < lane.stamp_before;
  if (!refused && !is_old(state, moment.now, oldest, newest)) return WallMillis{-1};
  const WallMillis cloud = state.clock.known() ? state.clock.time(moment.now) : moment.wall;
  if (refused) return cloud;
  // The site's clock may be a little ahead. A gap gives this stamp as `last_ts`, so it must not precede a fresh event.
  return std::max(cloud, std::min(newest, state.clock.best(moment)));
}

// A near server answers within a millisecond or two, and a batch costs it as much as hundreds of events do. So a busy
// stream gathers for as long as it would on a longer link.
Instant end_of_burst(const Stream& stream, const Lane& lane) {
  constexpr std::size_t burst_events = 32;
  constexpr Duration burst_linger = milliseconds(10);
  return lane.unsealed.size() >= burst_events && stream.rank() <= Rank{} ? lane.linger_from + burst_linger : Instant{};
}

Instant gathering_end(const State& state, const Stream& stream, const Lane& lane) {
  if (stream.settings.linger != until_answered)
    return lane.unsealed.front().index < stream.lingers_from ? Instant{} : lane.linger_from + stream.settings.linger;
  // An expedited event has a commit anyway. Sealed after the answer, it would need a second one.
  if (is_expedited(stream, lane)) return Instant{};
  if (stream.window.empty()) return end_of_burst(stream, lane);
  return state.urgent_linger && stream.rank() > Rank{} ? lane.linger_from + *state.urgent_linger : never;
}

}  // namespace

// Sealing adds headers to the events, so a quarter of the packet stays free.
std::int32_t batch_bytes(const State& state) {
  return std::min(state.config.batch_bytes, state.payload_bytes_max / 4 * 3);
}

void number(Lane& lane, BatchRow& row) {
  row.producer = lane.row.producer;
  row.sequence = lane.row.numbered;
  lane.row.numbered += row.count();
}

bool is_old(const State& state, Instant now, WallMillis oldest, WallMillis newest) {
  if (!state.clock.known() || state.memory.value() <= 0) return false;
  const WallMillis time = state.clock.time(now);
  // A timestamp that lies ahead was given by a clock that was wrong: how old it is nobody knows.
  const bool ahead = newest - time > state.config.ahead_max;
  return ahead || time - oldest > Duration{state.memory.value() / 2};
}

bool may_be_forgotten(const State& state, Instant now, const BatchRow& row) {
  constexpr Duration margin = seconds(7 * 86'400);
  const Duration beyond_half{std::max<std::int64_t>(0, state.memory.value() / 2 - margin.value())};
  return is_old(state, now, row.oldest + beyond_half, row.newest);
}

Batch& seal_front(State& state, Moment moment, Stream& stream, Lane& lane) {
  const FrontRun run = front_run(lane, batch_bytes(state));
  Batch batch;
  BatchRow& row = batch.row;
  row.stream = stream.row.id;
  row.first = run.first;
  row.last = run.last;
  row.origin = lane.row.origin;
  row.oldest = row.taken = run.oldest;
  row.newest = run.newest;
  row.bytes = static_cast<std::int32_t>(run.bytes);  // until the driver says what they came to
  number(lane, row);
  const bool undated = undated_span(lane, run.first) != nullptr;  // then seal_anew() follows, and knows its age
  const WallMillis stamp = undated ? WallMillis{-1} : stamp_for(state, moment, lane, run.first, run.oldest, run.newest);
  if (stamp.value() >= 0) row.oldest = row.newest = stamp;
  lane.unsealed.erase(lane.unsealed.begin(), lane.unsealed.begin() + static_cast<std::ptrdiff_t>(run.events));
  lane.unsealed_bytes -= run.bytes;
  lane.linger_from = moment.now;
  close_gaps(stream, run.first, run.last);
  lane.batches.push_back(batch);
  ++state.counts.batches_sealed;
  put_origin(state, lane);
  state.journal.add(Seal{row, lane.row.late_before, stamp});
  return lane.batches.back();
}

void seal_full(State& state, Moment moment, Stream& stream, Lane& lane) {
  while (lane.unsealed_bytes >= batch_bytes(state)) seal_front(state, moment, stream, lane);
}

void seal_anew(State& state, Moment moment, Stream& stream, Lane& lane, Batch& batch) {
  ASSERT(!batch.row.published);  // A4
  BatchRow& row = batch.row;
  row.anew = false;
  const Dating dating = date_batch(state, moment, lane, row);
  const WallMillis stamp = stamp_for(state, moment, lane, row.first, row.oldest, row.newest);
  if (stamp.value() >= 0) row.oldest = row.newest = stamp;
  ++state.counts.batches_resealed;
  state.journal.add(Reseal{stream.row.id, row.first, {row}, lane.row.late_before, stamp, dating});
}

Instant linger_end(const State& state, const Stream& stream, const Lane& lane) {
  if (lane.unsealed.empty()) return never;
  if (!lane.is_current) return Instant{};
  return std::max(gathering_end(state, stream, lane), earliest_seal(state, stream, lane));
}

}  // namespace edgelog::agent
