#include "edge-agent/core/state.h"

#include <algorithm>

#include "common/base/assert.h"
#include "common/uplink/names.h"
#include "edge-agent/core/idle_streams.h"

namespace edgelog::agent {

ProducerId new_producer_id(State& state, const Stream& stream) {
  for (;;) {
    const auto id = uplink::make_producer_id(state.config.agent, static_cast<std::uint32_t>(state.random.next() >> 32));
    if (!stream.producers.contains(id)) return id;
  }
}

Stream* create_stream(State& state, std::string_view topic) {
  if (!has_place_for(state, topic)) return nullptr;
  StreamRow row;
  row.id = free_stream_id(state);
  row.topic = topic;
  const auto configured = state.config.streams.find(row.topic);
  const StreamSettings& settings =
      configured != state.config.streams.end() ? configured->second : state.config.defaults;
  auto stream = std::make_unique<Stream>(row, settings, state.config.resend, state.random.next());
  Stream& made = *stream;
  state.streams.emplace(row.id, std::move(stream));
  state.by_topic.emplace(row.topic, row.id);
  state.by_priority.push_back(row.id);
  std::stable_sort(state.by_priority.begin(), state.by_priority.end(), [&](StreamId a, StreamId b) {
    return state.stream(a).settings.priority > state.stream(b).settings.priority;
  });
  return &made;
}

Stream& gaps_stream(State& state) {
  const auto found = state.by_topic.find(uplink::gaps_topic);
  if (found != state.by_topic.end()) return state.stream(found->second);
  Stream* made = create_stream(state, uplink::gaps_topic);
  ASSERT(made != nullptr);  // Its place is reserved.
  return *made;
}

Lane& current_lane(State& state, Stream& stream) {
  if (!stream.lanes.empty() && stream.lanes.back().is_current) return stream.lanes.back();
  Lane lane;
  lane.is_current = true;
  lane.row.stream = stream.row.id;
  lane.row.origin = lane.row.producer = new_producer_id(state, stream);
  lane.row.first = stream.row.next;
  lane.row.opening = state.opening();
  stream.lanes.push_back(std::move(lane));
  put_stream(state, stream);
  state.journal.add_first(PutOrigin{stream.lanes.back().row});
  learn_producer(state, stream, stream.lanes.back().row.producer, false);
  return stream.lanes.back();
}

void put_stream(State&, Stream& stream) { stream.dirty = true; }

void put_origin(State& state, const Lane& lane) { state.journal.add(PutOrigin{lane.row}); }

void learn_producer(State& state, Stream& stream, ProducerId id, bool stranger) {
  if (!stream.producers.emplace(id, stranger).second) return;
  stream.producers_by_age.push_back(id);
  state.journal.add_first(PutProducer{{stream.row.id, id, stranger}});
  if (stream.producers_by_age.size() <= state.config.producers_max) return;
  for (auto old = stream.producers_by_age.begin(); old != stream.producers_by_age.end(); ++old) {
    const bool in_use = std::any_of(stream.lanes.begin(), stream.lanes.end(), [&](const Lane& lane) {
      return lane.row.origin == *old || lane.row.producer == *old;
    });
    if (in_use) continue;
    state.journal.add(DeleteProducer{{stream.row.id, *old}});
    stream.producers.erase(*old);
    stream.producers_by_age.erase(old);
    return;
  }
}

bool of_earlier_opening(const State& state, const Lane& lane) {
  return lane.row.opening < state.opening() && !lane.empty();
}

void clock_was_set_back(State& state) {
  for (auto& [id, stream] : state.streams)
    for (Lane& lane : stream->lanes) {
      const bool sent = !lane.batches.empty() && lane.batches.front().row.published;
      if (sent || of_earlier_opening(state, lane)) must_resolve(state, lane, "the gateways' clock was set back");
    }
}

void must_resolve(State& state, Lane& lane, const char* cause) {
  if (lane.row.must_resolve) return;
  lane.resolve_cause = cause;
  lane.row.must_resolve = true;
  put_origin(state, lane);
}

void retire_lanes(State& state, Stream& stream) {
  while (!stream.lanes.empty() && stream.lanes.front().empty() && !stream.lanes.front().row.must_resolve &&
         !stream.lanes.front().is_current) {
    ASSERT(stream.window.empty());  // A3
    state.journal.add(DeleteOrigin{stream.row.id, stream.lanes.front().row.origin});
    stream.lanes.pop_front();
    stream.known = false;
  }
}

}  // namespace edgelog::agent
