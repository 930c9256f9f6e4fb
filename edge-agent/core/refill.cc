#include "edge-agent/core/refill.h"

#include <algorithm>
#include <string>

#include "common/base/assert.h"
#include "common/uplink/names.h"
#include "edge-agent/core/copies.h"
#include "edge-agent/core/delivered.h"
#include "edge-agent/core/flow.h"
#include "edge-agent/core/large_batches.h"
#include "edge-agent/core/recovery.h"
#include "edge-agent/core/sealing.h"
#include "edge-agent/core/settle.h"
#include "edge-agent/core/transport.h"

namespace edgelog::agent {
namespace {

constexpr std::int32_t leap_min = 1'000;  // docs/internals/decisions/backup.md
// Each refused batch holds up the stream for `lasting`. After so many, the waiting events go first.
constexpr std::uint32_t refused_batches_max = 3;

EpochChange change_between(LeaderEpoch before, LeaderEpoch now) {
  if (now.value() - leap_min >= before.value()) return EpochChange::leap;
  return now > before ? EpochChange::rise : EpochChange::none;
}

// A batch on its way at the restore may have landed ahead of the refill, and retention may hide which one.
EventIndex highest_own_index(const Stream& stream, const uplink::LookAnswer& answer) {
  if (answer.log_start > answer.from) return stream.row.next;
  EventIndex highest{-1};
  for (const uplink::Sighting& sighting : answer.sightings) {
    const auto known = stream.producers.find(sighting.origin);
    if (!sighting.is_fence && known != stream.producers.end() && !known->second)
      highest = std::max(highest, sighting.last);
  }
  return highest;
}

void note_place(State& state, const Stream& stream, EventIndex first, EventIndex last, LogPlace place) {
  state.journal.add(OnCopies{stream.row.topic, NotePlace{first, last, telling_place(stream, place)}});
}

std::int32_t refill_batch_bytes(const State& state, const Stream& stream) {
  const std::int32_t bytes = batch_bytes(state);
  const auto topic = state.topics.find(stream.row.topic);
  const std::int32_t topic_max = topic == state.topics.end() ? 0 : topic->second.message_bytes_max;
  return topic_max > 0 ? std::min(bytes, topic_max) : bytes;
}

void seal_next(State& state, Moment moment, Stream& stream) {
  auto& refilling = std::get<Refilling>(stream.state);
  SealRefill& next = refilling.next;
  next.wanted.first = stream.refill.next;
  next.bytes_max = refill_batch_bytes(state, stream);
  if (state.clock.known() && state.memory.value() > 0) {
    next.stamp = state.clock.time(moment.now);
    next.oldest_allowed = next.stamp + Duration{-state.memory.value() / 4};  // It must not grow old in flight.
    next.newest_allowed = next.stamp + state.config.ahead_max;
  }
  refilling = Refilling{next};
  state.journal.add(OnCopies{stream.row.topic, next});
  state.urgent = true;
}

void recover_again(State& state, Moment moment, Stream& stream, const char* reason) {
  ASSERT(stream.row.went_back && !stream.row.acknowledged.any());  // A14
  stream.state = Flowing{};
  begin_recovery(state, moment, stream, {reason});
}

bool is_withdrawn(const Stream& stream, const Refilling& refilling) {
  return !stream.copies.may_exist || stream.copies.deleted_at > refilling.next.deleted_at;
}

void refill_acknowledged(State& state, Moment moment, Stream& stream, const BatchRow& row,
                         const uplink::BatchAnswer& answer) {
  if (answer.offset.value() < 0 || answer.leader_epoch.value() < 0) return;
  note_place(state, stream, row.first, row.last, {LogPlace::Kind::begins_at, answer.leader_epoch, answer.offset});
  state.counts.events_refilled += static_cast<std::uint64_t>(row.count());
  stream.fruitless = 0;
  if (answer.leader_epoch != stream.refill.epoch)
    return recover_again(state, moment, stream, "the leader changed during a refill");
  stream.refill.next = row.last + 1;
  SealRefill& next = std::get<Refilling>(stream.state).next;
  next.wanted.sequence += row.count();
  next.place.offset = answer.offset + row.count();
  seal_next(state, moment, stream);
}

// A copy that the log refuses for its content becomes part of the gap, and no dead letter.
void refill_refused(State& state, Moment moment, Stream& stream, const BatchRow& row, std::int16_t error) {
  auto& refilling = std::get<Refilling>(stream.state);
  ++state.counts.refused;
  stream.refused_with = error;
  refilling.refused_since = std::min(refilling.refused_since, moment.now);
  if (moment.now - refilling.refused_since < state.config.lasting) return;
  if (refused_for_itself(error)) {
    stream.refill.next = row.last + 1;
    ++stream.refill.refused_batches;
  } else {
    ++stream.fruitless;
  }
  recover_again(state, moment, stream, "the log refuses a refill");
}

// Without a survivor or a leap, a log that begins at 0 is an empty server, or has a topic that was created again.
void note_replacement(State& state, Stream& stream, const Loss& loss, const uplink::LookAnswer& answer) {
  if (loss.has_survivor || stream.row.epoch_change == EpochChange::leap || answer.log_start > Offset{0}) return;
  if (loss.last_time < stream.copies.deleted_at) return;
  stream.row.log_replaced = true;
  put_stream(state, stream);
}

EventIndex last_former_event(const State& state, const Stream& stream) {
  const auto found = state.former_server.last_delivered.find(stream.row.topic);
  return found == state.former_server.last_delivered.end() ? EventIndex{-1} : found->second;
}

// Without a survivor, only a later leader epoch shows that this is the log that has lost the events. Across servers
// the epochs say nothing, so a person has decided.
Loss part_to_refill(const State& state, const Stream& stream, Loss loss) {
  if (loss.has_survivor) return loss;
  const EventIndex former = last_former_event(state, stream);
  if (!state.former_server.resends) loss.first = std::max(loss.first, former + 1);
  if (stream.row.epoch_change == EpochChange::none) loss.last = std::min(loss.last, former);
  return loss;
}

}  // namespace

bool owes_former_events(const State& state, const Stream& stream) {
  return state.former_server.resends && stream.copies.may_exist && stream.copies.deleted_at.value() < 0 &&
         stream.row.acknowledged.last_index <= last_former_event(state, stream);
}

bool ends_replacement(const StreamRow& row, LeaderEpoch now) {
  return row.log_replaced && change_between(row.leader_epoch, now) == EpochChange::leap;
}

void note_epoch_of_loss(State& state, Stream& stream, LeaderEpoch now) {
  StreamRow& row = stream.row;
  if (!row.went_back) return;
  if (ends_replacement(row, now)) {
    forget_offsets(row);
    row.log_replaced = false;
  }
  row.epoch_change = std::max(row.epoch_change, change_between(row.leader_epoch, now));
  put_stream(state, stream);
}

void doubt_known_deletions(State& state, const Stream& stream, LeaderEpoch now) {
  const uplink::TopicPartition* const listed = told(state, stream);
  const bool was_announced = listed != nullptr && listed->leader_epoch == now && now != stream.row.leader_epoch;
  if (!was_announced) state.heard_of_deletions = false;
}

void note_sightings(State& state, const Stream& stream, const uplink::LookAnswer& answer) {
  const bool reports_loss = answer.expectation == static_cast<std::int8_t>(uplink::Expectation::replaced);
  if (!stream.copies.may_exist || (!stream.row.went_back && !reports_loss)) return;
  for (const uplink::Sighting& s : answer.sightings)
    if (!s.is_fence)
      note_place(state, stream, s.first, s.last, {LogPlace::Kind::unknown, answer.leader_epoch, s.offset, s.offset});
}

bool postpones_refill(const State& state, Stream& stream) {
  constexpr std::uint32_t postponements_max = 8;
  return stream.row.went_back && !state.heard_of_deletions && ++stream.refill.postponements <= postponements_max;
}

bool awaits_deletions(const State& state, const Stream& stream) {
  return !state.heard_of_deletions && stream.refill.postponements > 0 && stream.in_state(Looking{});
}

bool begin_refill(State& state, Moment moment, Stream& stream, const uplink::LookAnswer& answer) {
  if (!stream.row.went_back || stream.settings.keep_delivered <= Duration{0}) return false;
  std::optional<Loss> loss = loss_at_end(stream.row, answer);
  if (!loss) return false;
  note_replacement(state, stream, *loss, answer);
  if (!stream.copies.may_exist) return false;
  loss = part_to_refill(state, stream, *loss);
  if (loss->first > loss->last) return false;
  RefillProgress& progress = stream.refill;
  progress.next = progress.epoch == answer.leader_epoch ? std::max(progress.next, loss->first) : loss->first;
  progress.epoch = progress.listed_epoch = answer.leader_epoch;
  if (progress.next > loss->last || progress.refused_batches >= refused_batches_max) return false;
  expect_at_new_offsets(stream.row, loss->first);
  put_stream(state, stream);
  // What this refill leaves out as removed must stay out once an earlier event of the refill is a survivor.
  if (!loss->has_survivor && answer.log_start > Offset{0})
    note_place(state, stream, loss->first, loss->last, LogPlace::ahead_of(answer.leader_epoch, answer.log_start));
  SealRefill next;
  next.wanted.stream = stream.row.id;
  next.wanted.last = loss->last;
  next.wanted.producer = new_producer_id(state, stream);
  next.late_before = highest_own_index(stream, answer);
  next.has_survivor = loss->has_survivor;
  next.log_start = answer.log_start;
  next.deleted_at = stream.copies.deleted_at;
  next.place = telling_place(stream, {LogPlace::Kind::unknown, answer.leader_epoch, answer.to, answer.log_start});
  learn_producer(state, stream, next.wanted.producer, false);  // A14
  stream.state = Refilling{next};
  seal_next(state, moment, stream);
  return true;
}

void refill_sealed(State& state, Moment moment, const BatchRow& row) {
  Stream& stream = state.stream(row.stream);
  auto* refilling = std::get_if<Refilling>(&stream.state);
  if (refilling == nullptr || refilling->next.wanted.producer != row.producer) return;
  if (row.count() <= 0) {
    stream.refill.next = refilling->next.wanted.last + 1;
    return recover_again(state, moment, stream, "the refill has ended");
  }
  if (row.count() == 1 && row.bytes > state.payload_bytes_max) {
    stream.refill.next = row.last + 1;
    return seal_next(state, moment, stream);
  }
  refilling->batch = row;
}

void pump_refill(State& state, Moment moment, Stream& stream, Effects& out) {
  auto& refilling = std::get<Refilling>(stream.state);
  if (is_withdrawn(stream, refilling)) return recover_again(state, moment, stream, "the copies may no longer be sent");
  if (!refilling.batch || recovery_due(stream) > moment.now) return;
  const BatchRow row = *refilling.batch;
  // A log that was restored again would take the first batch of an id, whatever it lacks before that.
  if (stream.refill.listed_epoch != stream.refill.epoch)
    return recover_again(state, moment, stream, "the leader changed during a refill");
  if (may_be_forgotten(state, moment.now, row) || row.bytes > state.payload_bytes_max)
    return recover_again(state, moment, stream, "a batch of the refill has become too old or too large");
  if (row.sequence == 0 && refilling.sendings == 0)
    out.push_back(Notice{"stream " + stream.row.topic + ": the log went back; sending up to " +
                         std::to_string(refilling.next.wanted.last - row.first + 1) + " delivered events again"});
  refilling.due = moment.now + window::wait_after(stream.window.backoff(), ++refilling.sendings, state.random);
  out.push_back(PublishBatch{stream.row.topic, stream.row.partition, row, begin_publish(state, stream)});
}

void on_refill_answer(State& state, Moment moment, Stream& stream, const uplink::BatchAnswer& answer) {
  const std::optional<BatchRow> row = std::get<Refilling>(stream.state).batch;
  if (!row) return void(++state.counts.answers_ignored);
  const uplink::BatchName name{stream.row.topic, row->producer, uplink::event_epoch, Sequence{0} + row->sequence,
                               Sequence{0} + (row->sequence + row->count() - 1)};
  if (answer.batch != name) return void(++state.counts.answers_ignored);
  if (answer.error == 0) return refill_acknowledged(state, moment, stream, *row, answer);
  if (!may_pass(answer.error)) refill_refused(state, moment, stream, *row, answer.error);
}

bool refill_awaits(const State& state, Instant now, const Stream& stream, const BatchRow& row) {
  const std::optional<BatchRow>& sent = std::get<Refilling>(stream.state).batch;
  return sent && sent->producer == row.producer && sent->sequence == row.sequence && !may_be_forgotten(state, now, row);
}

bool is_refilling(const Stream& stream) { return stream.row.went_back && stream.copies.may_exist; }

void add_refill_to_backlog(const Stream& stream, uplink::StreamState& status) {
  const auto* refilling = std::get_if<Refilling>(&stream.state);
  if (refilling == nullptr || !refilling->batch) return;
  status.oldest = status.acknowledged = std::min(status.oldest, refilling->batch->first);
  status.oldest_ms = refilling->batch->taken.value();
}

}  // namespace edgelog::agent
