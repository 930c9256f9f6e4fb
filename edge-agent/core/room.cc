#include "edge-agent/core/room.h"

#include <algorithm>

#include "common/uplink/names.h"

namespace edgelog::agent {
namespace {

constexpr std::int64_t readings_sixteenths = 14, preferred_sixteenths = 15;

std::int64_t pending_bytes(const State& state) { return state.new_bytes + state.under_way_bytes; }

// What enforce_log() may drop from the streams up to this priority.
std::int64_t droppable_bytes(const State& state, std::int32_t priority) {
  std::int64_t bytes = 0;
  for (const auto& [id, stream] : state.streams) {
    if (stream->settings.when_full != WhenFull::drop_oldest || stream->settings.priority > priority) continue;
    if (stream->lanes.empty() || stream->row.topic == uplink::gaps_topic) continue;
    bytes += stream->bytes;
    const std::deque<Batch>& batches = stream->lanes.front().batches;
    for (auto batch = batches.begin(); batch != batches.end() && batch->row.published; ++batch)
      bytes -= batch->row.bytes;
  }
  return bytes;
}

// An alarm may use all that the disk really has, also where other files have pushed the limit below the log's size.
bool has_room_for_alarm(const State& state) {
  if (state.usage.short_of_space && !state.usage.takes_alarms) return false;
  const std::int64_t over = state.usage.log_bytes - state.config.log_bytes_max;
  return over <= 0 || over <= droppable_bytes(state, INT32_MAX);
}

// The setting is large enough for what is on its way to the log. On a small disk, that has to be counted.
bool log_has_room(const State& state, const Stream& stream, std::int64_t bytes, bool before_alarm = false) {
  if (stream.row.topic == alarms_stream) return has_room_for_alarm(state);
  if (state.usage.short_of_space) return false;
  if (stream.settings.when_full == WhenFull::drop_oldest) return true;
  const bool preferred = before_alarm || stream.settings.priority > 0 || stream.urgency == safety_urgency;
  const std::int64_t share = preferred ? preferred_sixteenths : readings_sixteenths;
  const std::int64_t allowed = std::min(state.config.log_bytes_max / 16 * share,
                                        state.usage.disk_bytes_max / 16 * share - pending_bytes(state) - bytes);
  const std::int64_t over = state.usage.log_bytes - allowed;
  return over <= 0 || over <= droppable_bytes(state, stream.settings.priority);
}

}  // namespace

std::int64_t log_limit(const State& state) { return std::min(state.config.log_bytes_max, state.usage.disk_bytes_max); }

bool has_too_much_pending(const State& state) {
  return pending_bytes(state) > std::min<std::int64_t>(state.config.pending_bytes_max, state.usage.disk_bytes_max / 32);
}

bool is_disk_full(const State& state) {
  constexpr std::int64_t usual_message_bytes = 16 << 10;
  const std::int64_t allowed = state.usage.disk_bytes_max / 16 * readings_sixteenths - usual_message_bytes;
  return state.usage.short_of_space ||
         (state.usage.log_bytes > allowed && state.usage.log_bytes - droppable_bytes(state, 0) > allowed);
}

bool is_nearly_full(const State& state, const Stream& stream) {
  return stream.bytes >= stream.settings.bytes_max - stream.settings.bytes_max / 16 ||
         (stream.bytes > 0 && stream.row.topic != uplink::gaps_topic && !log_has_room(state, stream, 0));
}

// A ring keeps what is not confirmed: it need not be dropped, nor may it hold up what comes behind it from other
// devices.
Outcome room_for(const State& state, const Taken& in) {
  const Outcome given_up = in.kind == SourceKind::ring ? Outcome::later : Outcome::dropped;
  if (state.usage.short_of_space && !state.usage.takes_alarms) return state.cannot_wait ? given_up : Outcome::blocked;
  if (has_too_much_pending(state)) return state.usage.short_of_space && state.cannot_wait ? given_up : Outcome::blocked;
  if (in.alarm && has_room_for_alarm(state)) return Outcome::taken;
  const bool before_alarm = in.proxied == Proxied::before_alarm && has_room_for_alarm(state);
  // Waiting would hold up the alarms behind this message, or only move the loss to its sender.
  const bool must_pass = in.awaited || in.proxied == Proxied::unacknowledged || before_alarm;
  Outcome worst = Outcome::taken;
  for (const TakenEvent& event : in.events) {
    const Stream& stream = *state.streams.at(event.stream);
    const StreamSettings& settings = stream.settings;
    const std::int64_t bytes = event.bytes + state.config.event_overhead;
    const bool borrows = (must_pass || in.proxied != Proxied::no) && settings.borrows && in.kind != SourceKind::ring;
    const bool fits = borrows || before_alarm || settings.when_full == WhenFull::drop_oldest ||
                      stream.bytes + bytes <= settings.bytes_max;
    if (fits && log_has_room(state, stream, bytes, before_alarm)) continue;
    const bool waits =
        settings.when_full == WhenFull::block ? !(borrows && must_pass) : state.usage.short_of_space && !must_pass;
    if (waits && !state.cannot_wait && in.kind != SourceKind::ring) return Outcome::blocked;
    worst = given_up;
  }
  return worst;
}

Outcome room_for_group(const State& state, const Taken& all) {
  const std::int32_t overhead = state.config.event_overhead;
  std::map<StreamId, std::int64_t> totals;
  for (const TakenEvent& event : all.events) totals[event.stream] += event.bytes + overhead;
  Taken whole = all;
  whole.events.clear();
  for (const auto& [stream, total] : totals) {
    const std::int64_t bytes = std::min(total, state.streams.at(stream)->settings.bytes_max);
    whole.events.push_back({stream, static_cast<std::int32_t>(bytes - overhead)});
  }
  return room_for(state, whole);
}

}  // namespace edgelog::agent
