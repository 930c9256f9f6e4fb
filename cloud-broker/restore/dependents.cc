#include "cloud-broker/restore/dependents.h"

#include "common/record/check.h"

namespace edgelog::restore {

Status Dependents::add(Bytes batches) {
  record::Scratch scratch;
  while (const auto batch = record::next_batch(batches)) {
    const record::BatchHeader header = *record::parse_header(*batch);
    if (!header.transactional() || header.count == 0) continue;
    if (header.control()) {
      if (const auto marker = record::parse_marker(*batch)) end(*marker);
      continue;
    }
    auto reader = TAKE(record::open_records(*batch, header, scratch, INT32_MAX));
    Open& open = open_[header.producer_id];
    for (record::RecordView each; reader.next(each);) {
      if (!each.key) continue;
      const Buffer& key = *open.keys.emplace(each.key->begin(), each.key->end()).first;
      open.depends = open.depends || aborted_keys_.contains(key);
    }
  }
  return Ok{};
}

void Dependents::end(const record::TransactionMarker& marker) {
  auto ended = open_.extract(marker.producer);
  if (ended.empty() || !marker.commit) return;
  const broker::tier::Decision decision{marker.coordinator_epoch, marker.decision};
  if (ended.mapped().depends && !torn_.aborts(marker.producer, decision)) {
    torn_.abort_from(marker.producer, decision);
    found_ = true;
  }
  if (torn_.aborts(marker.producer, decision)) aborted_keys_.merge(ended.mapped().keys);
}

}  // namespace edgelog::restore
