// How batches change what a partition knows about producers and their transactions, and which batches that refuses.
#include <algorithm>

#include "cloud-broker/partition/partition_log.h"
#include "common/wire/errors.h"
#include "common/wire/features.h"
#include "common/wire/reserved_topics.h"

namespace edgelog::broker {
namespace {

ProducerBatch producer_batch(const record::BatchHeader& header, Offset base) {
  return {header.producer_id, header.producer_epoch, header.base_sequence, header.last_offset_delta + 1, base};
}

// A group coordinator writes a transaction's offsets without sequence numbers.
bool has_sequence(const record::BatchHeader& header) {
  return !header.transactional() || header.base_sequence.value() >= 0;
}

ProducerVerdict check_marker(const Transactions& transactions, Bytes batch) {
  const auto marker = record::parse_marker(batch);
  if (!marker) return {.error = code(wire::ErrorCode::corrupt_message)};
  // P4: appended again, it would end the producer's next transaction.
  const LastMarker last = transactions.last_marker(marker->producer);
  const bool repeated = marker->decision.value() >= 0 && std::pair(marker->coordinator_epoch, marker->decision) <=
                                                             std::pair(last.coordinator_epoch, last.decision);
  return {.duplicate = repeated, .base = last.offset, .last = last.offset};
}

}  // namespace

ProducerVerdict PartitionLog::check_producer(const record::BatchHeader& header, Bytes batch) const {
  if (header.control()) return check_marker(producers_.transactions(), batch);
  if (const std::int16_t error = producers_.transactions().check(header); error != 0) return {.error = error};
  return has_sequence(header) ? producers_.check(producer_batch(header, end_)) : ProducerVerdict{};
}

void PartitionLog::apply_producer(const record::BatchHeader& header, Bytes control) {
  if (header.producer_id == no_producer) return;
  if (header.control()) {
    const auto marker = record::parse_marker(control);
    if (!marker) return damage(fmt::format("unreadable transaction marker at offset {}", header.base_offset.value()));
    producers_.transactions().apply(header, *marker);
    return producers_.transactions().limit_aborted(context_.config.aborted_ranges_max);
  }
  if (has_sequence(header)) producers_.apply(producer_batch(header, header.base_offset));
  if (header.transactional()) producers_.transactions().apply(header);
}

Offset PartitionLog::last_stable() {
  forget_aborted();
  return producers_.transactions().stabilize(committed_);
}

// S9. Done before each use, since an older snapshot brings ranges back. A snapshot that lacks a range counts only once
// a manifest names it, and that manifest has these two offsets.
void PartitionLog::forget_aborted() {
  producers_.transactions().forget_aborted(std::max(local_start(), compacted_through_));
}

// A follower may get the first transactional batch before the metadata that enables the feature.
Status PartitionLog::require_features(const record::BatchHeader& header) {
  // Older versions would take the ranges that are left for all, and show aborted records.
  if (header.control() && producers_.transactions().aborted_count() >= context_.config.aborted_ranges_max)
    TRY(context_.require_feature(wire::many_aborts_feature));
  return header.transactional() ? context_.require_feature(wire::transactions_feature) : Ok{};
}

Purpose PartitionLog::purpose_of(const record::BatchHeader& header) const {
  if (settings_.uses_reserve) return Purpose::metadata;
  return header.control() || id_.topic == wire::transaction_topic_id ? Purpose::transaction : Purpose::data;
}

}  // namespace edgelog::broker
