#include "cloud-broker/tier/writers.h"

#include <algorithm>

#include "common/record/check.h"

namespace edgelog::broker::tier {

namespace {

Writer& writer_of(Writers& writers, ProducerId producer, Offset first) {
  const auto found = std::ranges::lower_bound(writers, producer, {}, &Writer::producer);
  if (found != writers.end() && found->producer == producer) return *found;
  return *writers.insert(found, {producer, ProducerEpoch{-1}, first, Offset{-1}});
}

// An operator's abort has no decision.
void end_transaction(Writer& writer, const LastMarker& marker) {
  writer.epoch = marker.epoch;
  writer.last = marker.offset;
  writer.timestamp = marker.timestamp;
  if (marker.decision >= Offset{0}) writer.decision = {marker.coordinator_epoch, marker.decision};
  writer.open = false;
}

}  // namespace

void follow_writers(Writers& writers, Bytes batches) {
  while (const auto batch = record::next_batch(batches)) {
    const record::BatchHeader header = *record::parse_header(*batch);
    if (!header.transactional() || header.count == 0) continue;
    Writer& writer = writer_of(writers, header.producer_id, header.base_offset);
    if (!header.control()) {
      writer.last = header.base_offset;
      writer.open = true;
    } else if (const auto marker = record::parse_marker(*batch)) {
      end_transaction(writer, {header.base_offset, marker->decision, marker->epoch, marker->coordinator_epoch,
                               header.max_timestamp});
    }
  }
}

void add_markers(Writers& writers, const Transactions& known, Offset end) {
  for (const ProducerId producer : known.producers()) {
    const LastMarker marker = known.last_marker(producer);
    if (marker.offset < Offset{0} || marker.offset >= end) continue;
    if (Writer& writer = writer_of(writers, producer, Offset{0}); writer.last < marker.offset)
      end_transaction(writer, marker);
  }
}

void forget_writers(Writers& writers, std::int64_t newest_append_ms) {
  std::erase_if(writers, [newest_append_ms](const Writer& writer) {
    return !writer.open && writer.timestamp < newest_append_ms - writer_memory_ms;
  });
}

const Writer* find_writer(const Writers& writers, ProducerId producer) {
  const auto found = std::ranges::lower_bound(writers, producer, {}, &Writer::producer);
  return found != writers.end() && found->producer == producer ? &*found : nullptr;
}

}  // namespace edgelog::broker::tier
