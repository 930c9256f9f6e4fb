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

// A partition may hold years, so the look after a restore steps back span by span. It may begin at the last batch of a
// span: if that still stands at its offset, the log is unchanged up to there.
//
// Where to begin, at `limit` or below. It is 0 if no span ends that early.
Offset look_back_from(const StreamRow& row, Offset limit);
// Whether the look began at such a batch, or at the log's start.
bool covers_the_loss(const StreamRow& row, const uplink::LookAnswer& answer);

// Returns gaps for the events that a look which covers the loss did not find, and marks them as named in the row.
std::vector<Gap> take_lost(StreamRow& row, const uplink::LookAnswer& answer);

}  // namespace edgelog::agent
