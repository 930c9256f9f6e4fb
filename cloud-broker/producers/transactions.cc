#include "cloud-broker/producers/transactions.h"

#include <algorithm>

#include "common/wire/errors.h"

namespace edgelog::broker {

std::int16_t Transactions::check(const record::BatchHeader& batch) const {
  using wire::ErrorCode;
  if (batch.producer_epoch < last_marker(batch.producer_id).epoch) return code(ErrorCode::invalid_producer_epoch);
  if (const OpenTransaction* const current = open(batch.producer_id)) {
    if (batch.producer_epoch < current->epoch) return code(ErrorCode::invalid_producer_epoch);
    if (batch.producer_epoch > current->epoch || !batch.transactional()) return code(ErrorCode::invalid_txn_state);
  }
  return 0;
}

void Transactions::apply(const record::BatchHeader& batch) {
  if (batch.count == 0) return;  // compaction emptied it, and may have dropped its marker
  const auto [current, begins] =
      open_.try_emplace(batch.producer_id, OpenTransaction{batch.base_offset, batch.producer_epoch});
  current->second.timestamp = batch.max_timestamp;
  if (begins) open_firsts_.insert(batch.base_offset);
}

void Transactions::apply(const record::BatchHeader& batch, const record::TransactionMarker& marker) {
  const Offset offset = batch.base_offset;
  LastMarker& last = markers_[marker.producer];
  last.offset = offset;
  last.timestamp = batch.max_timestamp;
  last.epoch = std::max(last.epoch, marker.epoch);
  if (marker.decision.value() >= 0) {
    last.coordinator_epoch = marker.coordinator_epoch;
    last.decision = marker.decision;
  }
  const auto ended = open_.extract(marker.producer);
  if (ended.empty()) return;
  const Offset first = ended.mapped().first;
  open_firsts_.erase(first);
  ending_.emplace(offset, first);
  if (marker.commit) return;
  aborted_.push_back({marker.producer, first, offset, open_firsts_.empty() ? offset : *open_firsts_.begin()});
}

Offset Transactions::stabilize(Offset high_watermark) {
  ending_.erase(ending_.begin(), ending_.lower_bound(high_watermark));
  Offset stable = open_firsts_.empty() ? high_watermark : std::min(high_watermark, *open_firsts_.begin());
  for (const auto& [marker, first] : ending_) stable = std::min(stable, first);
  return stable;
}

std::vector<AbortedRange> Transactions::aborted(Offset from, Offset to) const {
  std::vector<AbortedRange> found;
  if (from >= to) return found;
  const auto all = remembered();
  for (auto range = std::ranges::lower_bound(all, from, {}, &AbortedRange::marker); range != all.end(); ++range) {
    if (range->first < to) found.push_back(*range);
    if (range->oldest_open >= to) break;
  }
  std::ranges::sort(found, {}, &AbortedRange::first);
  return found;
}

const OpenTransaction* Transactions::open(ProducerId producer) const {
  const auto found = open_.find(producer);
  return found != open_.end() ? &found->second : nullptr;
}

LastMarker Transactions::last_marker(ProducerId producer) const {
  const auto found = markers_.find(producer);
  return found != markers_.end() ? found->second : LastMarker{};
}

std::set<ProducerId> Transactions::producers() const {
  std::set<ProducerId> all;
  for (const auto& [producer, marker] : markers_) all.insert(producer);
  for (const auto& [producer, transaction] : open_) all.insert(producer);
  return all;
}

void Transactions::forget_aborted(Offset offset) {
  const auto all = remembered();
  forget_oldest(
      static_cast<std::size_t>(std::ranges::lower_bound(all, offset, {}, &AbortedRange::marker) - all.begin()));
}

void Transactions::limit_aborted(std::size_t count) {
  forget_oldest(aborted_count() - std::min(count, aborted_count()));
}

void Transactions::forget_oldest(std::size_t count) {
  forgotten_ += count;
  if (32 * forgotten_ <= aborted_.size()) return;
  aborted_.erase(aborted_.begin(), aborted_.begin() + static_cast<std::ptrdiff_t>(forgotten_));
  forgotten_ = 0;
}

std::size_t Transactions::forget_markers(const std::function<bool(ProducerId)>& expired) {
  return std::erase_if(markers_, [&](const auto& each) { return expired(each.first); });
}

Transactions Transactions::page(ProducerId after, std::size_t count, ProducerId& through) const {
  Transactions part;
  for (auto each = markers_.upper_bound(after); each != markers_.end() && each->first <= through; ++each) {
    part.markers_.insert(*each);
    if (part.markers_.size() == count) through = each->first;
  }
  return part;
}

void Transactions::take_over(const Transactions& page, Offset end) {
  for (const auto& [producer, theirs] : page.markers_)
    if (theirs.offset < end && theirs.offset >= last_marker(producer).offset) markers_[producer] = theirs;
}

}  // namespace edgelog::broker
