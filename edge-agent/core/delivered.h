#pragma once
// What a stream remembers of its acknowledged events, so that it can say which of them a restore has lost (rule 9).
#include <optional>
#include <vector>

#include "common/uplink/messages.h"
#include "edge-agent/core/rows.h"

namespace edgelog::agent {

// Eight spans are merged at a time, so that the older ones seldom change and need not be written with each event.
inline constexpr std::size_t delivered_spans_merged = 24, delivered_spans_max = 31;

// Spans are merged so that their length in time grows with their age.
void note_delivered(std::vector<DeliveredSpan>& spans, const DeliveredSpan& span);

// The offset of a span whose first event a look has found. That is the last offset that the look has read, so what
// stands there vouches for the span. It is one less if earlier events stand behind it, which keeps the two spans apart.
Offset offset_of_found(const uplink::LookAnswer& answer, ProducerId origin, EventIndex index);

// A partition may hold years, so the look after a restore steps back span by span. It may begin at the last batch of a
// span: if that still stands at its offset, the log is unchanged up to there.
//
// Where to begin, at `limit` or below. It is 0 if no span ends that early.
Offset look_back_from(const StreamRow& row, Offset limit);
// Whether the look began at such a batch, or at the log's start. `answer.found_epoch` is that of the batch at its
// beginning.
bool covers_the_loss(const StreamRow& row, const uplink::LookAnswer& answer);

// Whether the look has found every event of the spans above `offset`, except for what retention has removed.
bool finds_all_above(const StreamRow& row, const uplink::LookAnswer& answer, Offset offset);

// The oldest span that is left, if the look lacks its beginning. take_lost() blames retention for that, which is right
// unless the first batch that the look found of it is a late copy.
struct CutSpan {
  EventIndex first;
  Offset found_at;
};
std::optional<CutSpan> cut_span(const StreamRow& row, const uplink::LookAnswer& answer);

// Returns gaps for the events that a look which covers the loss did not find, and marks them as named in the row.
std::vector<Gap> take_lost(StreamRow& row, const uplink::LookAnswer& answer);

// What such a look lacks after the last delivered event that it found.
struct Loss {
  EventIndex first, last;
  WallMillis last_time;
  bool has_survivor = false;
};
std::optional<Loss> loss_at_end(const StreamRow& row, const uplink::LookAnswer& answer);
// A refill may put the events from `first` on anywhere, so no look may rely on their offsets any more.
void expect_at_new_offsets(StreamRow& row, EventIndex first);
// The same for all events that no gap has named, because their offsets are those of another log.
void forget_offsets(StreamRow& row);
// About when the first event was delivered that no gap has named.
std::optional<WallMillis> delivering_since(const StreamRow& row);

}  // namespace edgelog::agent
