#include "edge-agent/core/large_batches.h"

#include <algorithm>

#include "common/base/assert.h"

namespace edgelog::agent {
namespace {

constexpr std::uint32_t cut_offs_max = 3;

// Each part repeats the header and compresses worse, so the tolerance keeps parts from being split again.
bool exceeds_link(const State& state, const BatchRow& row) {
  return !row.damaged && row.count() > 1 && row.bytes / 3 * 2 > state.link_batch_bytes;
}

bool needs_split(const State& state, const BatchRow& row) { return !row.published && exceeds_link(state, row); }

// The parts keep the sequence numbers of their events, so the batches behind them stay as they are. Their sizes are
// estimates until the commit.
void split_batch(State& state, Stream& stream, std::size_t at, std::int64_t count) {
  Lane& lane = stream.lanes.front();
  const Batch whole = lane.batches[at];
  const BatchRow& row = whole.row;
  ASSERT(!row.published && count <= row.count());  // A4
  Reseal reseal{stream.row.id, row.first, {}, lane.row.late_before};
  std::vector<Batch> parts;
  for (std::int64_t i = 0; i < count; ++i) {
    const std::int64_t skipped = row.count() * i / count;
    Batch& part = parts.emplace_back(whole);
    part.row.first = row.first + skipped;
    part.row.last = row.first + (row.count() * (i + 1) / count - 1);
    part.row.sequence += skipped;
    part.row.bytes = static_cast<std::int32_t>(row.bytes * (i + 1) / count - row.bytes * i / count);
    part.sized_in = state.journal.open_id();
    reseal.parts.push_back(part.row);
  }
  const auto place = lane.batches.erase(lane.batches.begin() + static_cast<std::ptrdiff_t>(at));
  lane.batches.insert(place, parts.begin(), parts.end());
  state.journal.add(std::move(reseal));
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
    split_batch(state, stream, 0, 2);
  }
  return true;
}

bool waits_for_size(const State& state, const Stream& stream, std::size_t at) {
  const std::deque<Batch>& batches = stream.lanes.front().batches;
  return at < batches.size() && needs_split(state, batches[at].row) && !state.journal.is_durable(batches[at].sized_in);
}

bool fit_to_link(State& state, Stream& stream, std::size_t at) {
  if (waits_for_size(state, stream, at)) {
    state.urgent = true;
    return false;
  }
  const BatchRow& row = stream.lanes.front().batches[at].row;
  if (needs_split(state, row))
    split_batch(state, stream, at, std::min<std::int64_t>(row.count(), row.bytes / state.link_batch_bytes + 1));
  return true;
}

// Nothing is sent on a connection before its list of topics has come.
void count_cut_offs(State& state) {
  if (!state.connected || !state.listed) return;
  for (auto& [id, stream] : state.streams) {
    if (stream->in_state(Flowing{}) && !stream->window.empty()) ++stream->lanes.front().batches.front().cut_offs;
    auto* const refilling = std::get_if<Refilling>(&stream->state);
    if (refilling != nullptr && refilling->sendings > 0) ++refilling->cut_offs;
  }
}

bool outlasts_connections(const State& state, const Stream& stream) {
  if (const auto* const refilling = std::get_if<Refilling>(&stream.state))
    return refilling->batch && refilling->cut_offs >= cut_offs_max && exceeds_link(state, *refilling->batch);
  const std::deque<Batch>& batches = stream.lanes.front().batches;
  return !batches.empty() && batches.front().cut_offs >= cut_offs_max && exceeds_link(state, batches.front().row);
}

}  // namespace edgelog::agent
