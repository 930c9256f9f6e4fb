#pragma once
// Devices may name streams, so a mistake can use up all places. Once these get scarce, streams that have long had
// nothing to send or to refill give theirs back. If such a topic returns, it begins again like one of a new log.
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// The site's own streams, those of doors and alarms, and the configured ones always get a place, and keep it.
bool has_reserved_place(const State&, std::string_view topic);
bool has_place_for(const State&, std::string_view topic);
// An id that no stream has, neither here nor in the rows that are durable.
StreamId free_stream_id(State&);

void release_idle_streams(State&, Moment);

}  // namespace edgelog::agent
