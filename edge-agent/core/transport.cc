#include "edge-agent/core/transport.h"

#include <algorithm>
#include <optional>

#include "edge-agent/core/recovery.h"

namespace edgelog::agent {
namespace {

// The place in the window of the batch whose latest copy this publish carried.
std::optional<std::size_t> place_of_publish(const Stream& stream, PublishId id) {
  if (stream.lanes.empty()) return std::nullopt;
  const auto& batches = stream.lanes.front().batches;
  const std::size_t count =
      std::min(static_cast<std::size_t>(stream.window.end() - stream.window.begin()), batches.size());
  for (std::size_t i = 0; i < count; ++i)
    if (batches[i].last_publish == id.number) return i;
  return std::nullopt;
}

}  // namespace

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
  const auto place = place_of_publish(stream, id);
  if (!place) return;
  stream.lanes.front().batches[*place].sent_at = now;
  stream.window.left(stream.window.begin() + *place, now);
}

void repeat_publish(State& state, PublishId id) {
  Stream& stream = state.stream(id.stream);
  if (const auto place = place_of_publish(stream, id)) stream.window.resend(stream.window.begin() + *place);
}

void forget_publishes(State& state) {
  state.leaving = 0;
  state.large_publish = 0;
  for (auto& [id, stream] : state.streams) stream->leaving.clear();
}

}  // namespace edgelog::agent
