#include "edge-agent/agent/refill_choice.h"

#include <algorithm>
#include <utility>

#include "common/refill/lost_reads.h"

namespace edgelog::agent {
namespace {

// Upper bounds of what a batch and a record of a refill add to the copied records, without the list of places.
constexpr std::int64_t refill_batch_overhead = 100, refill_record_overhead = 64;

struct EventPlaces {
  std::vector<refill::FormerPlace> all;
  Offset lowest{INT64_MAX};  // that the latest one may be
  bool is_ahead = false;     // of earlier events, there
};

void add_place(EventPlaces& places, const NotePlace& batch, EventIndex index, LeaderEpoch now) {
  const LogPlace& place = batch.place;
  if (index < batch.first || index > batch.last) return;
  if (place.is_pending())
    places.lowest = std::min(places.lowest, (place.epoch == now ? place.offset : place.lowest) + (index - batch.first));
  if (place.is_ahead() && places.lowest < place.offset) places.is_ahead = true;
  if (place.kind == LogPlace::Kind::unknown) return;
  places.is_ahead = false;
  const bool exact = place.kind == LogPlace::Kind::begins_at;
  places.all.push_back({place.epoch.value(), place.offset.value() + (exact ? index - batch.first : -1), exact});
  places.lowest = (exact ? place.offset : place.lowest) + (index - batch.first);
}

}  // namespace

RefillChoice::RefillChoice(const SealRefill& op, std::vector<NotePlace> later_places)
    : op_(op), later_places_(std::move(later_places)), row_(op.wanted), bytes_(refill_batch_overhead) {
  row_.last = row_.first + -1;
  row_.published = true;
}

RefillChoice::Selection RefillChoice::offer(const CopiedEvent& event) {
  if (event.index > op_.wanted.last) return Selection::batch_is_complete;
  if (event.index <= row_.last || event.timestamp < op_.deleted_at) return Selection::left_out;
  EventPlaces places;
  add_place(places, event.batch, event.index, op_.place.epoch);
  for (const NotePlace& later : later_places_) add_place(places, later, event.index, op_.place.epoch);
  if (places.lowest < op_.log_start && (!op_.has_survivor || places.is_ahead)) return Selection::left_out;
  header_ = refill::refill_value(places.all);
  bytes_ += event.bytes + refill_record_overhead + std::ssize(header_);
  if (row_.count() > 0 && !continues_batch(event)) return Selection::batch_is_complete;
  take(event);
  return Selection::taken;
}

bool RefillChoice::needs_stamp(const CopiedEvent& event) const {
  return event.timestamp < op_.oldest_allowed || event.timestamp > op_.newest_allowed;
}

bool RefillChoice::continues_batch(const CopiedEvent& event) const {
  return event.index == row_.last + 1 && event.origin == row_.origin && bytes_ <= op_.bytes_max &&
         needs_stamp(event) == is_stamped_;
}

void RefillChoice::take(const CopiedEvent& event) {
  is_stamped_ = needs_stamp(event);
  const WallMillis timestamp = is_stamped_ ? op_.stamp : event.timestamp;
  if (row_.count() == 0) {
    row_.first = event.index;
    row_.origin = event.origin;
    row_.taken = event.timestamp;
    row_.oldest = row_.newest = timestamp;
  }
  row_.last = event.index;
  row_.oldest = std::min(row_.oldest, timestamp);
  row_.newest = std::max(row_.newest, timestamp);
}

}  // namespace edgelog::agent
