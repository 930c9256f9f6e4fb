#include "cloud-broker/restore/committed.h"

#include "cloud-broker/transaction/records.h"
#include "common/record/check.h"
#include "common/record/transaction_marker.h"

namespace edgelog::restore {

Result<std::set<ProducerId>> committing_producers(const Outline& file) {
  std::map<std::string, std::optional<broker::transaction::State>> states;
  record::Scratch scratch;
  for (const auto& [index, batches] : file.coordinators) {
    for (Bytes rest = batches; const auto batch = record::next_batch(rest);) {
      const record::BatchHeader header = *record::parse_header(*batch);  // The outline has checked it.
      if (header.control() || header.count == 0) continue;
      auto records = TAKE(record::open_records(*batch, header, scratch, record::Limits{}.plain_bytes_max));
      for (record::RecordView each; records.next(each);) {
        auto decoded = broker::transaction::decode(each.key.value_or(Bytes{}), each.value);
        if (!decoded) return Error{Code::unsupported, "newer brokers wrote this backup; restore it with their version"};
        states[decoded->id] = std::move(decoded->state);
      }
    }
  }
  std::set<ProducerId> producers;
  for (const auto& [id, state] : states)
    if (state && state->phase == broker::transaction::Phase::prepare_commit) producers.insert(state->producer.id);
  return producers;
}

void CommittedBatches::add(Bytes batch, const record::BatchHeader& header, std::int64_t events) {
  if (!header.control() && header.transactional()) {
    open_.try_emplace(header.producer_id, Open{header.base_offset}).first->second.events += events;
  } else if (!header.control()) {
    events_ += events;
  } else if (const auto marker = record::parse_marker(batch); marker && open_.contains(marker->producer)) {
    decide(marker->producer, open_.extract(marker->producer).mapped(), header.base_offset, marker->commit);
  }
}

void CommittedBatches::finish(const std::set<ProducerId>& committing) {
  for (const auto& [producer, transaction] : open_)
    decide(producer, transaction, Offset{INT64_MAX}, committing.contains(producer));
  open_.clear();
}

void CommittedBatches::decide(ProducerId producer, const Open& transaction, Offset end, bool commits) {
  (commits ? events_ : aborted_events_) += transaction.events;
  if (!commits) aborted_[{producer, end}] = transaction.first;
}

bool CommittedBatches::shows(const record::BatchHeader& header) const {
  if (header.control()) return false;
  const auto next = aborted_.lower_bound({header.producer_id, header.base_offset});
  return !header.transactional() || next == aborted_.end() || next->first.first != header.producer_id ||
         next->second > header.base_offset;
}

}  // namespace edgelog::restore
