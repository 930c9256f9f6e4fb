#include "edge-agent/core/transport.h"

#include <algorithm>

#include "edge-agent/core/recovery.h"

namespace edgelog::agent {

bool has_place(const State& state, const Stream& stream) {
  return state.leaving < state.config.handed_max || stream.leaving.empty();
}

PublishId begin_publish(State& state, Stream& stream) {
  ++state.leaving;
  stream.leaving.insert(++state.last_publish);
  return {stream.row.id, state.last_publish};
}

void end_publish(State& state, Instant now, PublishId id) {
  Stream& stream = state.stream(id.stream);
  if (stream.leaving.erase(id.number) == 0) return;
  --state.leaving;
  if (state.large_publish == id.number) state.large_publish = 0;
  recovery_request_left(state, now, stream);
  if (stream.lanes.empty()) return;
  auto& batches = stream.lanes.front().batches;
  const std::size_t in_flight = std::min<std::size_t>(stream.window.end() - stream.window.begin(), batches.size());
  for (std::size_t i = 0; i < in_flight; ++i) {
    if (batches[i].last_publish != id.number) continue;
    batches[i].sent_at = now;
    stream.window.left(stream.window.begin() + i, now);
  }
}

void forget_publishes(State& state) {
  state.leaving = 0;
  state.large_publish = 0;
  for (auto& [id, stream] : state.streams) stream->leaving.clear();
}

}  // namespace edgelog::agent
