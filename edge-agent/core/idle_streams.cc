#include "edge-agent/core/idle_streams.h"

#include <algorithm>
#include <set>

#include "common/uplink/names.h"

namespace edgelog::agent {
namespace {

// Without copies, a restored log would still be told what it lost of the stream. That is worth a day.
constexpr Duration stream_idle_min = seconds(86'400);

std::size_t places_reserved(const State& state) {
  std::set<std::string_view> topics{uplink::gaps_topic, uplink::dead_letter_topic};
  topics.insert(safety_streams.begin(), safety_streams.end());
  for (const auto& [topic, settings] : state.config.streams) topics.insert(topic);
  return static_cast<std::size_t>(
      std::ranges::count_if(topics, [&](std::string_view topic) { return !state.by_topic.contains(topic); }));
}

bool has_nothing_to_do(const Stream& stream) {
  const auto is_done = [](const Lane& lane) { return lane.empty() && !lane.row.must_resolve; };
  return stream.in_state(Flowing{}) && !stream.row.went_back && !stream.dirty && stream.new_from == stream.row.next &&
         stream.leaving.empty() && std::ranges::all_of(stream.lanes, is_done);
}

bool is_idle_stream(const State& state, WallMillis now, const Stream& stream) {
  const bool has_copies = stream.copies.may_exist && stream.copies.newest_age <= stream.settings.keep_delivered;
  return now - std::max(stream.row.floor, stream.first_seen) >= stream_idle_min && !has_copies &&
         has_nothing_to_do(stream) && !has_reserved_place(state, stream.row.topic);
}

void release_stream(State& state, StreamId id) {
  const std::string topic = state.stream(id).row.topic;
  if (state.stream(id).copies.may_exist) state.journal.add(OnCopies{topic, DropCopies{}});
  state.journal.add(DeleteStream{id});
  state.released_in[id] = state.journal.open_id();
  state.times_dirty = true;  // That row names streams too.
  state.by_topic.erase(topic);
  std::erase(state.by_priority, id);
  state.streams.erase(id);
  ++state.counts.streams_released;
}

}  // namespace

bool has_reserved_place(const State& state, std::string_view topic) {
  return topic == uplink::gaps_topic || topic == uplink::dead_letter_topic || urgency_of(topic) == safety_urgency ||
         state.config.streams.contains(std::string(topic));
}

bool has_place_for(const State& state, std::string_view topic) {
  return has_reserved_place(state, topic) || state.streams.size() + places_reserved(state) < state.config.streams_max;
}

// A transaction writes the rows of new streams first, so it must not delete those of a former one with the same id.
StreamId free_stream_id(State& state) {
  std::erase_if(state.released_in, [&](const auto& entry) { return state.journal.is_durable(entry.second); });
  std::int32_t id = 1;
  while (state.streams.contains(StreamId{id}) || state.released_in.contains(StreamId{id})) ++id;
  return StreamId{id};
}

void release_idle_streams(State& state, Moment moment) {
  const auto is_crowded = [&] { return 2 * state.streams.size() > state.config.streams_max; };
  if (!is_crowded() || state.group || !state.site_clock.is_certain()) return;
  const WallMillis now = state.site_clock.time(moment);
  for (auto at = state.streams.begin(); at != state.streams.end() && is_crowded();) {
    Stream& stream = *(at++)->second;
    if (stream.row.next == EventIndex{0} && stream.first_seen.value() < 0) stream.first_seen = now;
    if (is_idle_stream(state, now, stream)) release_stream(state, stream.row.id);
  }
}

}  // namespace edgelog::agent
