#include "edge-agent/core/other_lives.h"

#include <algorithm>

namespace edgelog::agent {
namespace {

// The index below which this life may have published the lane's events.
EventIndex published_before(const Stream& stream, const Lane& lane) {
  if (&lane != &stream.lanes.front()) return lane.row.first;
  const auto in_flight = static_cast<std::size_t>(stream.window.end() - stream.window.begin());
  return in_flight == 0 ? oldest_index(stream) : lane.batches[in_flight - 1].row.last + 1;
}

// What the sighting says of another life; null if this life accounts for it.
const char* trace_in(const Stream& stream, const uplink::Sighting& sighting) {
  const auto known = stream.producers.find(sighting.producer_id);
  if (known == stream.producers.end() || known->second) return "the log holds an id that this agent's log did not make";
  for (const Lane& lane : stream.lanes) {
    const bool same_id = sighting.producer_id == lane.row.producer;
    if (sighting.is_fence && same_id) return "the log holds a fence of an id that is in use";
    if (sighting.is_fence || sighting.origin != lane.row.origin || sighting.last < oldest_index(stream)) continue;
    if (!same_id) return "the log holds waiting events under another id";
    if (sighting.last >= published_before(stream, lane)) return "the log holds events that this agent has not sent";
  }
  return nullptr;
}

}  // namespace

bool has_unchecked_backlog(const State& state, const Stream& stream) {
  return std::any_of(stream.lanes.begin(), stream.lanes.end(),
                     [&](const Lane& lane) { return of_earlier_opening(state, lane) && !lane.row.must_resolve; });
}

void check_backlog_origin(State& state, Stream& stream, const uplink::LookAnswer& answer) {
  for (const uplink::Sighting& sighting : answer.sightings) {
    const char* const trace = trace_in(stream, sighting);
    if (trace == nullptr) continue;
    for (Lane& lane : stream.lanes)
      if (of_earlier_opening(state, lane)) must_resolve(state, lane, trace);
    return;
  }
}

}  // namespace edgelog::agent
