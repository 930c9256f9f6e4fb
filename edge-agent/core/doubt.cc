#include "edge-agent/core/doubt.h"

#include <algorithm>

#include "common/base/assert.h"
#include "common/uplink/names.h"
#include "edge-agent/core/dating.h"
#include "edge-agent/core/flow.h"
#include "edge-agent/core/sealing.h"

namespace edgelog::agent {
namespace {

Stream& dead_letter_stream(State& state) {
  const auto found = state.by_topic.find(uplink::dead_letter_topic);
  if (found != state.by_topic.end()) return state.stream(found->second);
  Stream* const made = create_stream(state, uplink::dead_letter_topic);
  ASSERT(made != nullptr);  // no limit applies to it
  return *made;
}

// Rule 2 keeps a partition for the order of its events, and an erased topic has none left.
void choose_partition_again(State& state, Stream& stream) {
  stream.row.partition = PartitionIndex{-1};
  stream.row.acknowledged = {};
  stream.row.delivered.clear();
  stream.row.went_back = false;
  stream.row.epoch_change = EpochChange::none;
  stream.refill = {};
  if (!stream.in_state(Settling{})) stream.state = Flowing{};
  put_stream(state, stream);
  if (!stream.lanes.empty()) must_resolve(state, stream.lanes.front(), "the topic was erased");
}

// The new topic looks like a log that went back, but what the operator has erased is no loss.
void forget_erased_deliveries(State& state, Stream& stream) {
  const auto is_erased = [&](const DeliveredSpan& span) { return span.last_time < stream.erasure_told; };
  if (std::erase_if(stream.row.delivered, is_erased) > 0) put_stream(state, stream);
}

}  // namespace

// The payloads are in the log and not with the driver, so the copies become a batch at once.
void copy_to_dead_letters(State& state, Moment moment, const BatchRow& batch, EventIndex first, EventIndex last) {
  Stream& letters = dead_letter_stream(state);
  Lane& lane = current_lane(state, letters);
  while (!lane.unsealed.empty()) seal_front(state, moment, letters, lane);
  if (letters.new_from < letters.row.next) letters.new_before.emplace_back(letters.new_from, letters.row.next + -1);
  Batch copy;
  BatchRow& row = copy.row;
  row.stream = letters.row.id;
  row.first = letters.row.next;
  row.last = row.first + (last - first);
  row.origin = lane.row.origin;
  row.oldest = row.newest = row.taken = timestamp_now(state, moment, letters);
  row.bytes = batch.bytes;  // until the driver says what they came to
  number(lane, row);
  lane.batches.push_back(copy);
  account(letters, row.bytes);
  letters.row.floor = row.newest;
  letters.new_from = letters.row.next = row.last + 1;
  put_stream(state, letters);
  put_origin(state, lane);
  state.journal.add(CopyAsLetters{state.stream(batch.stream).row.topic, batch, first, row});
}

bool was_erased(const Stream& stream, const BatchRow& row) {
  return row.published && stream.erasure_told > stream.erasure_heeded && row.newest < stream.erasure_told;
}

void heed_erasure(State& state, Stream& stream) {
  if (stream.erasure_told <= stream.erasure_heeded || !state.topics.contains(stream.row.topic)) return;
  if (stream.row.partition.value() >= 0 && told(state, stream) == nullptr) choose_partition_again(state, stream);
  forget_erased_deliveries(state, stream);
  for (Lane& lane : stream.lanes)
    if (std::ranges::any_of(lane.batches, [&](const Batch& batch) { return was_erased(stream, batch.row); }))
      return must_resolve(state, lane, "the topic was erased");
  // What is published from now on goes to the new topic, however old it is.
  stream.erasure_heeded = stream.erasure_told;
  state.times_dirty = true;
}

}  // namespace edgelog::agent
