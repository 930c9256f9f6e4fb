#include "edge-agent/core/large_batches.h"

#include <algorithm>

#include "common/base/assert.h"

namespace edgelog::agent {
namespace {

// The parts keep the sequence numbers of their events, so the batches behind them stay as they are. Their sizes are
// estimates until the commit.
void halve_first_batch(State& state, Stream& stream) {
  Lane& lane = stream.lanes.front();
  Batch head = lane.batches.front();
  Batch& tail = lane.batches.front();
  ASSERT(!head.row.published && head.row.count() > 1);  // A4
  const std::int64_t count = head.row.count() / 2;
  head.row.last = head.row.first + (count - 1);
  head.row.bytes /= 2;
  tail.row.first = head.row.first + count;
  tail.row.sequence += count;
  tail.row.bytes -= head.row.bytes;
  state.journal.add(Reseal{stream.row.id, head.row.first, {head.row, tail.row}, lane.row.late_before});
  lane.batches.push_front(head);
  state.urgent = true;
  ++state.counts.batches_resealed;
}

}  // namespace

bool has_large_batch(const State& state, const Stream& stream) {
  if (stream.lanes.empty()) return false;
  const auto& batches = stream.lanes.front().batches;
  const auto end = batches.begin() + std::min<std::ptrdiff_t>(std::ssize(batches), state.config.window_max);
  const std::int32_t large = std::min(state.config.large_batch_bytes, state.payload_bytes_max);
  return std::any_of(batches.begin(), end, [&](const Batch& batch) { return batch.row.bytes > large; });
}

bool waits_for_large_batch(const State& state, const Stream& stream) {
  return has_large_batch(state, stream) && (state.large_publish != 0 || !oversize_problem(state, stream).empty());
}

std::string oversize_problem(const State& state, const Stream& stream) {
  if (stream.lanes.empty() || stream.lanes.front().batches.empty()) return {};
  const std::int32_t bytes = stream.lanes.front().batches.front().row.bytes;
  if (bytes > state.payload_bytes_max)
    return "an event takes " + std::to_string(bytes) + " bytes and the MQTT server's limit is " +
           std::to_string(state.payload_bytes_max) +
           "; raise its packet limit (Mosquitto: max_packet_size, message_size_limit) and restart it";
  if (bytes <= state.config.large_batch_bytes) return {};
  const std::int32_t limit = state.topics.at(stream.row.topic).message_bytes_max;
  if (bytes <= limit) return {};
  return "an event takes " + std::to_string(bytes) + " bytes and the cloud's limit is " + std::to_string(limit) +
         "; raise Mosquitto's max_packet_size, the gateway's batch_bytes_max and the topic's max.message.bytes";
}

// A part that is still too large after the commit is split again.
bool split_oversize_batch(State& state, Stream& stream) {
  const std::deque<Batch>& batches = stream.lanes.front().batches;
  while (batches.front().row.bytes > state.payload_bytes_max && batches.front().row.count() > 1) {
    if (batches.front().row.published || batches.front().row.damaged) return false;
    halve_first_batch(state, stream);
  }
  return true;
}

}  // namespace edgelog::agent
