#include "edge-agent/core/flow.h"

#include <algorithm>
#include <string>

#include "common/base/assert.h"
#include "common/uplink/names.h"
#include "common/wire/errors.h"
#include "edge-agent/core/copies.h"
#include "edge-agent/core/dating.h"
#include "edge-agent/core/delivered.h"
#include "edge-agent/core/doubt.h"
#include "edge-agent/core/large_batches.h"
#include "edge-agent/core/other_lives.h"
#include "edge-agent/core/recovery.h"
#include "edge-agent/core/refill.h"
#include "edge-agent/core/sealing.h"
#include "edge-agent/core/transport.h"

namespace edgelog::agent {
namespace {

using wire::ErrorCode;

constexpr Duration throttled_for = seconds(120);  // longer than the longest pause before a resend
constexpr const char* too_old = "events are older than half of the log's memory for producers";

std::size_t in_flight(const Stream& stream) {
  return static_cast<std::size_t>(stream.window.end() - stream.window.begin());
}

// The log may be about to forget the id, and with it all that is in flight: it goes by the timestamps of the last batch
// that it took, which may be older than those of one before it that was stamped anew.
bool any_old(const State& state, Instant now, const Stream& stream) {
  const Lane& lane = stream.lanes.front();
  for (std::size_t i = 0; i < in_flight(stream); ++i)
    if (is_old(state, now, lane.batches[i].row.oldest, lane.batches[i].row.newest)) return true;
  return false;
}

bool any_forgotten(const State& state, Instant now, const Stream& stream) {
  for (std::size_t i = 0; i < in_flight(stream); ++i)
    if (may_be_forgotten(state, now, stream.lanes.front().batches[i].row)) return true;
  return false;
}

// By its stored times, with which version 0.6 in another life may have published it, or by its corrected ones.
bool is_old_batch(const State& state, Instant now, const Lane& lane, const BatchRow& row) {
  return is_old(state, now, row.oldest, row.newest) ||
         is_old(state, now, corrected(lane, row.first, row.oldest), corrected(lane, row.last, row.newest));
}

// Rule 4: one as long as the log may not know the id, or may be about to forget it. A throttled stream sends one too,
// since the batches behind a refused one would use up the site's rate and then fail for their sequence numbers.
void set_limit(const State& state, Instant now, Stream& stream) {
  const bool may_pipeline = stream.known && !any_old(state, now, stream) && now >= stream.throttled_until;
  stream.window.set_limit(may_pipeline ? state.config.window_max : 1);
}

void publish(State& state, Moment moment, Stream& stream, std::uint64_t number, Batch& batch, Effects& out) {
  ASSERT(batch.row.published && state.journal.is_durable(batch.marked_in));  // A4
  ++(stream.window.sendings(number) == 0 ? state.counts.batches_published : state.counts.batches_sent_again);
  if (stream.window.sendings(number) > 0) note_repeat(stream);
  stream.window.sent(number, moment.now);
  batch.sent_at = moment.now;
  const PublishId id = begin_publish(state, stream);
  batch.last_publish = id.number;
  if (batch.row.bytes > state.config.large_batch_bytes) state.large_publish = id.number;
  out.push_back(PublishBatch{stream.row.topic, stream.row.partition, batch.row, id});
}

// Sends again what is due. False: the stream has left its state.
bool send_again(State& state, Moment moment, Stream& stream, Effects& out) {
  Lane& lane = stream.lanes.front();
  while (has_place(state, stream)) {
    const auto number = stream.window.due(moment.now);
    if (!number) return true;
    Batch& batch = lane.batches[static_cast<std::size_t>(*number - stream.window.begin())];
    if (stream.leaving.contains(batch.last_publish)) {  // A11: end_publish() sets its time
      stream.window.defer(*number);
      continue;
    }
    if (!state.journal.is_durable(batch.marked_in)) {  // its first publish waits for its mark
      stream.window.defer(*number);
      continue;
    }
    if (any_forgotten(state, moment.now, stream)) {  // rule 8
      begin_recovery(state, moment, stream, {too_old});
      return false;
    }
    publish(state, moment, stream, *number, batch, out);
  }
  return true;
}

// The lane's next batch to publish for the first time, sealed if need be; nothing if there is none or it must wait.
Batch* next_batch(State& state, Moment moment, Stream& stream) {
  Lane& lane = stream.lanes.front();
  const std::size_t at = in_flight(stream);
  if (at < lane.batches.size()) return &lane.batches[at];
  if (lane.unsealed.empty() || linger_end(state, stream, lane) > moment.now) return nullptr;
  // What an earlier opening took may be published already, by another life of this log: it is not sealed anew
  // with other timestamps before it was looked for.
  const FrontRun run = front_run(lane, batch_bytes(state));
  if (lane.row.opening < state.opening() && is_old(state, moment.now, run.oldest, run.newest)) {
    begin_recovery(state, moment, stream, {too_old});
    return nullptr;
  }
  return &seal_front(state, moment, stream, lane);
}

// One more batch is to be published: its mark is committed, then it goes (rule 3; see marked()).
bool mark_next(State& state, Moment moment, Stream& stream) {
  Batch* batch = next_batch(state, moment, stream);
  if (batch == nullptr) return false;
  Lane& lane = stream.lanes.front();
  const bool old = is_old_batch(state, moment.now, lane, batch->row);
  if (old && lane.row.opening < state.opening()) {  // rule 8
    begin_recovery(state, moment, stream, {too_old});
    return false;
  }
  if (batch->row.anew || old || needs_dating(state, moment, lane, batch->row))
    seal_anew(state, moment, stream, lane, *batch);
  const std::uint64_t number = stream.window.admit();
  stream.window.defer(number);
  batch->row.published = true;
  batch->marked_in = state.journal.open_id();
  state.urgent = true;
  state.journal.add(PutBatch{batch->row});
  put_stream(state, stream);  // partition and where to look from, at the latest now
  return true;
}

// Rule 1: the last answer may be from before the log went back, with a repeat of its batch still on the way. The log
// keeps the order only within one id, so it would take that repeat after the next id's batches.
bool may_overtake_repeat(const Stream& stream) {
  if (!stream.row.repeat_unchecked || !stream.row.acknowledged.any()) return false;
  if (stream.lanes.empty()) return true;
  const OriginRow& next = stream.lanes.front().row;
  return next.producer != stream.row.acknowledged.producer && !next.must_resolve;
}

void flow(State& state, Moment moment, Stream& stream, Effects& out) {
  retire_lanes(state, stream);
  if (may_overtake_repeat(stream)) return begin_check_of_batch(state, stream);
  if (stream.lanes.empty()) return;
  if (stream.lanes.front().row.must_resolve)
    return begin_recovery(state, moment, stream, {stream.lanes.front().resolve_cause});
  set_limit(state, moment.now, stream);
  if (has_large_batch(state, stream)) {
    if (!split_oversize_batch(state, stream))
      return begin_recovery(state, moment, stream, {"too large for the MQTT server"});
    stream.window.set_limit(1);
    stream.waits_for = oversize_problem(state, stream);
    if (waits_for_large_batch(state, stream)) return;
  }
  if (!send_again(state, moment, stream, out)) return;
  while (stream.window.has_room() && has_place(state, stream) && mark_next(state, moment, stream)) {
  }
}

std::string why_not_listed(const State& state, const Stream& stream) {
  const std::int32_t partition = stream.row.partition.value();
  if (partition < 0 || !state.topics.contains(stream.row.topic))
    return "waiting for the gateway to list the topic; if it stays missing, check the gateway's topics";
  return "the topic no longer has partition " + std::to_string(partition) +
         ", which this agent keeps: run `edgelog topic set " + stream.row.topic + " --partitions N`, with N at least " +
         std::to_string(partition + 1);
}

// Rule 9 needs the topic, so a stream asks for one that vanished while leader epochs leapt
// (docs/internals/decisions/backup.md), even without events. A topic that an operator deleted stays deleted.
bool restore_took_topic(State& state, Stream& stream, bool listed) {
  constexpr std::int32_t leap_min = 1'000;
  StreamRow& row = stream.row;
  if (!row.acknowledged.any() || listed != row.topic_deleted) return false;
  if (!listed && owes_former_events(state, stream)) return true;
  LeaderEpoch highest{-1};
  for (const auto& [name, topic] : state.topics)
    for (const uplink::TopicPartition& partition : topic.partitions)
      highest = std::max(highest, partition.leader_epoch);
  if (!listed && highest.value() < 0) return false;
  if (!listed && highest.value() - leap_min >= row.leader_epoch.value()) return true;
  row.topic_deleted = !listed;
  put_stream(state, stream);
  return false;
}

// A new stream has lost nothing by which it could tell an empty server itself.
bool knows_of_replacement(const State& state) {
  return std::ranges::any_of(state.streams, [](const auto& entry) {
    return entry.second->row.log_replaced && entry.second->copies.may_exist && delivering_since(entry.second->row);
  });
}

bool can_place(const State& state, const Stream& stream) {
  const auto entry = state.topics.find(stream.row.topic);
  if (entry == state.topics.end() || entry->second.partitions.empty()) return false;
  const auto count = static_cast<std::int32_t>(entry->second.partitions.size());
  const auto at = static_cast<std::size_t>(uplink::partition_of(state.config.agent, count).value());
  const uplink::TopicPartition& there = entry->second.partitions[at];
  return there.end.value() >= 0 && there.leader_epoch.value() >= 0;
}

// Of the lane's first batch. One that take_acknowledgement() has ticked off has the offset of a later batch.
LogPlace place_of_front(const Lane& lane, Offset lowest) {
  const Batch& batch = lane.batches.front();
  const bool is_bound = lane.batches.size() > 1 && lane.batches[1].offset == batch.offset;
  return {is_bound ? LogPlace::Kind::ends_before : LogPlace::Kind::begins_at, batch.leader_epoch, batch.offset, lowest};
}

// A lone event then costs one synced commit instead of two. The stream's row is dirty, so it goes with the deletion.
void delete_acknowledged(State& state, Instant now, const BatchRow& row, LogPlace place) {
  if (auto copy = copy_of(state.stream(row.stream), row, place))
    state.journal.add_lingering(std::move(*copy), never, 0);
  const Config& config = state.config;
  const bool lingers = config.deletion_linger > Duration{0} && !state.usage.short_of_space &&
                       state.journal.lingering().bytes + row.bytes <= config.lingering_bytes_max;
  if (!lingers) return state.journal.add(DeleteBatch{row.stream, row.first});
  state.journal.add_lingering(DeleteBatch{row.stream, row.first}, now + config.deletion_linger, row.bytes);
}

// True if the acknowledged batch has nothing else.
bool take_provisional_gaps(Stream& stream, const BatchRow& row) {
  std::set<EventIndex>& gaps = stream.provisional_gaps;
  const auto count = std::distance(gaps.lower_bound(row.first), gaps.upper_bound(row.last));
  gaps.erase(gaps.begin(), gaps.upper_bound(row.last));
  return count == row.count();
}

// Each batch has an entry of its own, because only its own offset can tell whether retention has removed it.
void keep_for_next_run(const State& state, Stream& stream, const LogPlace& place) {
  auto& recent = stream.recent_acknowledgements;
  std::erase_if(recent, [&](const RecentAcknowledgement& each) { return state.journal.is_durable(each.transaction); });
  if (place.kind != LogPlace::Kind::begins_at) return;
  const Acknowledged& last = stream.row.acknowledged;
  recent.push_back({{stream.row.id, place.epoch, last.producer, last.first_sequence, last.last_sequence, last.offset},
                    state.journal.open_id()});
}

// Answered batches at the front go; the last of them is what the log is asked for from now on (rules 5 and 9).
void acknowledge_prefix(State& state, Instant now, Stream& stream, std::uint64_t before) {
  Lane& lane = stream.lanes.front();
  const auto count = static_cast<std::size_t>(stream.window.begin() - before);
  Offset lowest = std::max(stream.row.look_from, Offset{0});
  for (std::size_t i = 0; i < count; ++i) {
    const Batch& batch = lane.batches.front();
    ASSERT(batch.offset.value() >= 0);  // A5
    const BatchRow& row = batch.row;
    stream.row.acknowledged = {row.producer,
                               uplink::event_epoch,
                               Sequence{0} + row.sequence,
                               Sequence{0} + (row.sequence + row.count() - 1),
                               row.origin,
                               std::max(stream.row.acknowledged.last_index, row.last),
                               batch.offset};
    stream.row.repeat_unchecked = batch.beside_repeat;
    if (!take_provisional_gaps(stream, row))
      note_delivered(stream.row.delivered, {row.origin, row.first, row.last, row.taken, row.newest, batch.offset});
    const bool other_epoch = stream.row.leader_epoch != batch.leader_epoch;
    stream.row.leader_epoch = batch.leader_epoch;
    if (!stream.has_earlier_lanes(state.opening()))
      stream.row.look_from = other_epoch ? batch.offset : std::max(stream.row.look_from, batch.offset);
    else if (other_epoch)
      stream.row.look_from = Offset{0};  // the first that is acknowledged: nothing says where the log went back to
    ++state.counts.batches_acknowledged;
    state.counts.events_acknowledged += static_cast<std::uint64_t>(row.count());
    account(stream, -row.bytes);
    const LogPlace place = place_of_front(lane, lowest);
    delete_acknowledged(state, now, row, place);
    keep_for_next_run(state, stream, place);
    lowest = lowest + row.count();
    lane.batches.pop_front();
  }
  if (count == 0) return;
  put_stream(state, stream);  // no hurry: what a crash forgets is sent again, and the log knows it
  if (!lane.batches.empty()) lane.batches.front().refusals = 0;
}

void succeeded(State& state, Moment moment, Stream& stream, std::uint64_t number, Batch& batch,
               const uplink::BatchAnswer& answer) {
  if (answer.offset.value() < 0 || answer.leader_epoch.value() < 0) return;
  if (stream.row.went_back) return;  // A15: the batch may stand behind a hole, and the look will find it.
  if (answer.leader_epoch != stream.row.leader_epoch && stream.row.acknowledged.any()) {
    // Rule 9: whether the log went back must be known before anything new is taken for acknowledged. Of a log that was
    // checked under a later epoch since, this tells nothing: what it took may be what was lost. It is sent again.
    if (answer.leader_epoch > stream.row.leader_epoch || moment.now >= stream.verified_until)
      begin_check(state, stream, answer.leader_epoch);
    return;
  }
  stream.known = true;
  stream.fruitless = 0;
  stream.refused_with = 0;
  // Rule 6: no error has lasted while the log takes batches.
  for (std::size_t i = 0; i < in_flight(stream); ++i) stream.lanes.front().batches[i].refused_since = never;
  batch.offset = answer.offset;
  batch.leader_epoch = answer.leader_epoch;
  const std::uint64_t before = stream.window.begin();
  stream.window.answered(number, moment.now);
  acknowledge_prefix(state, moment.now, stream, before);
}

void out_of_order(State& state, Moment moment, Stream& stream, std::uint64_t number, Batch& batch) {
  if (number != stream.window.begin()) {  // rule 6: the older one first, again
    stream.window.hold(number);
    Batch& oldest = stream.lanes.front().batches.front();
    if (moment.now - oldest.sent_at > Duration{state.config.resend.first.value() / 4})
      stream.window.resend(stream.window.begin());
    return;
  }
  // Nothing older: but an answer to a copy from before may come late, so it is asked once more.
  if (++batch.refusals == 1) return stream.window.resend(number);
  begin_recovery(state, moment, stream, {"the log expects another sequence number"});
}

void refused(State& state, Moment moment, Stream& stream, std::uint64_t number, Batch& batch, std::int16_t error) {
  if (error == static_cast<std::int16_t>(ErrorCode::throttling_quota_exceeded))
    stream.throttled_until = moment.now + throttled_for;
  if (may_pass(error)) return;
  ++state.counts.refused;
  stream.refused_with = error;
  if (error == static_cast<std::int16_t>(ErrorCode::out_of_order_sequence_number))
    return out_of_order(state, moment, stream, number, batch);
  if (error == static_cast<std::int16_t>(ErrorCode::invalid_producer_epoch))
    return begin_recovery(state, moment, stream, {"the log says that the id is fenced"});
  if (batch.refused_since == never) batch.refused_since = moment.now;
  if (moment.now - batch.refused_since >= state.config.lasting)
    begin_recovery(state, moment, stream, {"the log refuses a batch", batch.row.first, error});
}

}  // namespace

const uplink::TopicPartition* told(const State& state, const Stream& stream) {
  const auto entry = state.topics.find(stream.row.topic);
  if (entry == state.topics.end() || stream.row.partition.value() < 0) return nullptr;
  const auto at = static_cast<std::size_t>(stream.row.partition.value());
  return at < entry->second.partitions.size() ? &entry->second.partitions[at] : nullptr;
}

bool may_pass(std::int16_t error) { return wire::may_pass(static_cast<ErrorCode>(error)); }

bool awaits_answer(const State& state, Instant now, const Stream& stream, const BatchRow& row) {
  if (stream.in_state(Refilling{})) return refill_awaits(state, now, stream, row);
  if (!stream.in_state(Flowing{}) && !stream.in_state(Checking{})) return false;
  for (std::size_t i = 0; i < in_flight(stream); ++i) {
    const BatchRow& sent = stream.lanes.front().batches[i].row;
    if (sent.producer == row.producer && sent.sequence == row.sequence && sent.last == row.last)
      return !stream.window.is_answered(stream.window.begin() + i) && !any_forgotten(state, now, stream);
  }
  return false;
}

void on_batch_answer(State& state, Moment moment, const uplink::BatchAnswer& answer) {
  const auto id = state.by_topic.find(answer.batch.topic);
  if (id == state.by_topic.end()) return void(++state.counts.answers_ignored);
  Stream& stream = state.stream(id->second);
  if (answer.partition != stream.row.partition) return void(++state.counts.answers_ignored);
  if (answer.batch.producer_epoch == uplink::fence_epoch) return on_fence_answer(state, moment, stream, answer);
  if (stream.in_state(Refilling{})) return on_refill_answer(state, moment, stream, answer);
  if (stream.in_state(Flowing{}) && !stream.lanes.empty() && answer.batch.producer_epoch == uplink::event_epoch) {
    Lane& lane = stream.lanes.front();
    for (std::uint64_t number = stream.window.begin(); number != stream.window.end(); ++number) {
      Batch& batch = lane.batches[static_cast<std::size_t>(number - stream.window.begin())];
      const BatchRow& row = batch.row;
      if (answer.batch.producer_id != row.producer || answer.batch.first != Sequence{0} + row.sequence ||
          answer.batch.last != Sequence{0} + (row.sequence + row.count() - 1))
        continue;
      if (stream.window.is_answered(number)) break;
      if (answer.error == 0) return succeeded(state, moment, stream, number, batch, answer);
      return refused(state, moment, stream, number, batch, answer.error);
    }
  }
  ++state.counts.answers_ignored;
}

void take_acknowledgement(State& state, Instant now, Stream& stream, const Acknowledgement& last) {
  retire_lanes(state, stream);
  if (stream.lanes.empty() || last.offset.value() < 0 || last.leader_epoch.value() < 0) return;
  if (stream.row.went_back) return;  // A15
  std::deque<Batch>& batches = stream.lanes.front().batches;
  const auto named = std::ranges::find_if(batches, [&last](const Batch& batch) {
    const BatchRow& row = batch.row;
    return row.published && row.producer == last.producer && Sequence{0} + row.sequence == last.first_sequence &&
           Sequence{0} + (row.sequence + row.count() - 1) == last.last_sequence;
  });
  if (named == batches.end()) return;
  for (auto batch = batches.begin(); batch <= named; ++batch) {
    batch->offset = last.offset;  // Earlier ones are left only by versions up to 0.10, and get this bound.
    batch->leader_epoch = last.leader_epoch;
  }
  const std::uint64_t before = stream.window.begin();
  stream.window.answered_through(before + static_cast<std::uint64_t>(named - batches.begin()));
  acknowledge_prefix(state, now, stream, before);
}

void on_listed(State& state, Stream& stream) {
  if (stream.row.partition.value() < 0) {  // rule 2: once, and for ever
    if (!can_place(state, stream)) return;
    const auto& partitions = state.topics.at(stream.row.topic).partitions;
    const auto partition = uplink::partition_of(state.config.agent, static_cast<std::int32_t>(partitions.size()));
    const uplink::TopicPartition& there = partitions[static_cast<std::size_t>(partition.value())];
    stream.row.partition = partition;
    stream.row.log_replaced = knows_of_replacement(state);
    stream.row.leader_epoch = there.leader_epoch;
    // What an earlier opening took may have been sent by another life of this log: then it may stand anywhere.
    stream.row.look_from = stream.has_earlier_lanes(state.opening()) ? Offset{0} : there.end;
    return put_stream(state, stream);
  }
  const uplink::TopicPartition* there = told(state, stream);
  if (there != nullptr && there->leader_epoch.value() >= 0) stream.refill.listed_epoch = there->leader_epoch;
  if (there == nullptr || !stream.in_state(Flowing{})) return;
  const bool other_epoch = there->leader_epoch.value() >= 0 && there->leader_epoch != stream.row.leader_epoch;
  const Acknowledged& acknowledged = stream.row.acknowledged;
  if (acknowledged.any()) {
    const bool ends_before = there->end.value() >= 0 && there->end <= acknowledged.offset;
    if (other_epoch || ends_before) return begin_check(state, stream, there->leader_epoch);
  } else if (other_epoch) {
    note_epoch_of_loss(state, stream, there->leader_epoch);
    stream.row.look_from = Offset{0};
    put_stream(state, stream);
    if (has_unchecked_backlog(state, stream)) return begin_check(state, stream, there->leader_epoch);
    stream.row.leader_epoch = there->leader_epoch;
    return;
  }
  if (there->end.value() < 0 || !stream.window.empty() || stream.has_earlier_lanes(state.opening())) return;
  // Rule 7: nothing of ours that is not resolved lies below what the log's end was while nothing was in flight.
  stream.row.look_from = std::max(stream.row.look_from, there->end);
}

void marked(State& state, Stream& stream) {
  if (stream.lanes.empty()) return;
  for (std::uint64_t number = stream.window.begin(); number != stream.window.end(); ++number) {
    const Batch& batch = stream.lanes.front().batches[static_cast<std::size_t>(number - stream.window.begin())];
    if (stream.window.sendings(number) == 0 && state.journal.is_durable(batch.marked_in)) stream.window.resend(number);
  }
}

void pump(State& state, Moment moment, Stream& stream, Effects& out) {
  if (!state.connected || !state.listed) return;
  stream.waits_for.clear();
  heed_erasure(state, stream);
  if (stream.row.partition.value() < 0) on_listed(state, stream);  // it began after the list came
  const bool listed = told(state, stream) != nullptr;
  // Gateways create a topic only for an agent that has events for it, so an empty stream would wait without an end.
  const bool taken_by_restore = restore_took_topic(state, stream, listed);
  stream.lacks_topic = !listed && (taken_by_restore || oldest_index(stream) < stream.row.next);
  if (stream.lacks_topic) stream.waits_for = why_not_listed(state, stream);
  // After a power cut, an acknowledged batch that still lingers would go to the next topic of this name.
  if (!listed && stream.row.acknowledged.any() && state.journal.lingering().ops > 0 && stream.dirty)
    state.urgent = true;
  if (!listed) return;
  if (stream.in_state(Flowing{})) flow(state, moment, stream, out);
  if (!stream.in_state(Flowing{})) pump_recovery(state, moment, stream, out);
  if (stream.bytes > 0 && stream.fruitless > 1 && stream.waits_for.empty() && stream.refused_with != 0)
    stream.waits_for = "refused again and again with " + std::to_string(stream.refused_with);
}

Instant pump_due(const State& state, const Stream& stream) {
  if (!state.connected || !state.listed) return never;
  if (stream.row.partition.value() < 0 && !stream.lanes.empty() && can_place(state, stream)) return Instant{};
  if (stream.row.partition.value() < 0 || told(state, stream) == nullptr) return never;
  if (!stream.in_state(Flowing{})) return recovery_due(stream);
  if (stream.lanes.empty() || !has_place(state, stream) || waits_for_large_batch(state, stream)) return never;
  const Lane& lane = stream.lanes.front();
  Instant due = stream.window.deadline();
  if (!stream.window.has_room()) return due;
  if (in_flight(stream) < lane.batches.size() || lane.row.must_resolve) return Instant{};
  if (lane.empty() && !lane.is_current) return stream.lanes.size() > 1 ? Instant{} : due;
  return std::min(due, linger_end(state, stream, lane));
}

}  // namespace edgelog::agent
