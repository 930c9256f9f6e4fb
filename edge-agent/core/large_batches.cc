#include "edge-agent/core/large_batches.h"

#include <algorithm>

namespace edgelog::agent {

bool has_large_batch(const State& state, const Stream& stream) {
  if (stream.lanes.empty()) return false;
  const auto& batches = stream.lanes.front().batches;
  const auto end = batches.begin() + std::min<std::ptrdiff_t>(std::ssize(batches), state.config.window_max);
  return std::any_of(batches.begin(), end,
                     [&](const Batch& batch) { return batch.row.bytes > state.config.large_batch_bytes; });
}

Instant large_batch_turn(const State& state, const Stream& stream) {
  if (!has_large_batch(state, stream)) return Instant{};
  if (state.large_transfer.publishes_left > 0 || !oversize_trouble(state, stream).empty()) return never;
  const bool sent = stream.window.sendings(stream.window.begin()) > 0;
  return sent ? stream.large_answer_due : Instant{};
}

std::string oversize_trouble(const State& state, const Stream& stream) {
  if (stream.lanes.empty() || stream.lanes.front().batches.empty()) return {};
  const std::int32_t bytes = stream.lanes.front().batches.front().row.bytes;
  if (bytes <= state.config.large_batch_bytes) return {};
  const std::int32_t limit = state.topics.at(stream.row.topic).message_bytes_max;
  if (bytes <= limit) return {};
  return "an event takes " + std::to_string(bytes) + " bytes and the cloud's limit is " + std::to_string(limit) +
         "; raise Mosquitto's max_packet_size, the gateway's batch_bytes_max and the topic's max.message.bytes";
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
