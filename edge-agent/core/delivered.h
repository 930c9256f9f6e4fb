#pragma once
// What a stream remembers of its acknowledged events, so that it can say which of them a restore has lost (rule 9).
#include <vector>

#include "common/uplink/messages.h"
#include "edge-agent/core/rows.h"

namespace edgelog::agent {

// Eight spans are merged at a time, so that the older ones seldom change and need not be written with each event.
inline constexpr std::size_t delivered_spans_merged = 24, delivered_spans_max = 31;

// Spans are merged so that their length in time grows with their age.
void note_delivered(std::vector<DeliveredSpan>& spans, const DeliveredSpan& span);

// Returns gaps for the events that a look at the whole partition did not find, and marks them as named in the row.
std::vector<Gap> take_lost(StreamRow& row, const uplink::LookAnswer& answer);

}  // namespace edgelog::agent
