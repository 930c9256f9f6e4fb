#include "edge-agent/core/large_batches.h"

#include <algorithm>

namespace edgelog::agent {

bool has_large_batch(const State& state, const Stream& stream) {
  if (stream.lanes.empty()) return false;
  const auto& batches = stream.lanes.front().batches;
  const auto end = batches.begin() + std::min<std::ptrdiff_t>(std::ssize(batches), state.config.window_max);
  const std::int32_t large = std::min(state.config.large_batch_bytes, state.payload_bytes_max);
  return std::any_of(batches.begin(), end, [&](const Batch& batch) { return batch.row.bytes > large; });
}

Instant large_batch_turn(const State& state, const Stream& stream) {
  if (!has_large_batch(state, stream)) return Instant{};
  if (state.large_transfer.publishes_left > 0 || !oversize_problem(state, stream).empty()) return never;
  const bool sent = stream.window.sendings(stream.window.begin()) > 0;
  return sent ? stream.large_answer_due : Instant{};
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

// The parts keep the sequence numbers of their events, so the batches behind them stay as they are. Their sizes are
// estimates until the commit; a part that is still too large then is split again.
bool split_oversize_batch(State& state, Stream& stream) {
  Lane& lane = stream.lanes.front();
  while (lane.batches.front().row.bytes > state.payload_bytes_max && lane.batches.front().row.count() > 1) {
    Batch back = lane.batches.front();
    if (back.row.published || back.row.damaged) return false;
    BatchRow& front = lane.batches.front().row;
    front.last = front.first + (front.count() / 2 - 1);
    front.bytes /= 2;
    back.row.first = front.last + 1;
    back.row.sequence += front.count();
    back.row.bytes -= front.bytes;
    state.journal.add(Reseal{stream.row.id, front.first, {front, back.row}, lane.row.late_before});
    state.urgent = true;
    ++state.counts.batches_resealed;
    lane.batches.insert(lane.batches.begin() + 1, back);
  }
  return true;
}

void note_published(State& state, const BatchRow& row) {
  if (row.bytes > state.config.large_batch_bytes) state.large_transfer = {row.stream, state.handed};
}

void note_handed_over(State& state, Instant now) {
  LargeTransfer& transfer = state.large_transfer;
  if (transfer.publishes_left == 0 || --transfer.publishes_left > 0) return;
  state.stream(transfer.stream).large_answer_due = now + state.config.resend.first;
}

}  // namespace edgelog::agent
