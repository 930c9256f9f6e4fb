#include "cloud-broker/restore/torn_transactions.h"

#include <algorithm>
#include <utility>

#include "common/record/check.h"

namespace edgelog::restore {
namespace {

namespace tier = broker::tier;
namespace transaction = broker::transaction;

constexpr std::int64_t clock_slack_ms = 60'000;  // between brokers

}  // namespace

TornTransactions::TornTransactions(WallMillis backup_at, Holds holds)
    : oldest_checkable_ms_(backup_at.value() - tier::writer_memory_ms + clock_slack_ms), holds_(std::move(holds)) {}

Status TornTransactions::add(Bytes batches) {
  record::Scratch scratch;
  while (const auto batch = record::next_batch(batches)) {
    const record::BatchHeader header = *record::parse_header(*batch);
    if (header.control() || header.count == 0) continue;
    auto reader = TAKE(record::open_records(*batch, header, scratch, INT32_MAX));
    for (record::RecordView each; reader.next(each);) {
      const auto record = transaction::decode(each.key.value_or(Bytes{}), each.value);
      if (!record) return Error{Code::unsupported, "newer brokers wrote this log; restore it with their version"};
      add(*record, {header.leader_epoch, header.base_offset + each.offset_delta});
    }
  }
  return Ok{};
}

void TornTransactions::add(const transaction::Record& record, tier::Decision at) {
  if (at.offset > std::max(next_.offset, Offset{0})) compacted_below_ = at.offset;
  next_ = {at.epoch, at.offset + 1};
  if (!record.state) return;
  const transaction::State& state = *record.state;
  Known& known = reading_[state.producer.id];
  const bool repeated = std::exchange(known.prepared, state.prepared());
  if (known.torn) return;
  const WallMillis began = state.phase == transaction::Phase::ongoing ? state.started : state.updated;
  known.rollback = {record.id, at, std::max(oldest_checkable_ms_, began.value() - clock_slack_ms)};
  if (state.phase != transaction::Phase::prepare_commit || repeated) return;

  const auto is_held = [&](const auto& partition) { return holds_(partition, state.producer.id, at, state.updated); };
  const bool is_in_file = at.epoch <= file_end_.epoch && at.offset < file_end_.offset;
  if (is_in_file || std::ranges::all_of(state.partitions, is_held)) {
    known.proven = at.offset;
    return;
  }
  known.torn = state.updated.value() >= oldest_checkable_ms_;
  known.rollback.since_ms = state.started.value() - clock_slack_ms;
  // Compaction may have taken the decisions of earlier transactions, which the same partition lacks.
  if (!known.torn || known.proven < compacted_below_) doubts_[record.id] = state.updated;
}

// What was decided beyond the end of the copy cannot be shown to be whole.
void TornTransactions::end_partition() {
  for (auto& [producer, known] : reading_)
    if (!known.torn) known.rollback.from = next_;
  known_.merge(reading_);
  reading_.clear();
  next_ = file_end_ = {};
  compacted_below_ = Offset{-1};
}

bool TornTransactions::aborts(ProducerId producer, tier::Decision decision) const {
  const auto found = known_.find(producer);
  return found != known_.end() && decision >= found->second.rollback.from;
}

void TornTransactions::abort_from(ProducerId producer, tier::Decision decision) {
  Rollback& rollback = known_[producer].rollback;
  rollback = {rollback.id, decision, oldest_checkable_ms_};
}

std::optional<Rollback> TornTransactions::rollback_of(const tier::Writer& writer, bool predates_earlier_restore) const {
  if (const auto found = known_.find(writer.producer); found != known_.end()) {
    const Rollback& rollback = found->second.rollback;
    return writer.open || writer.decision >= rollback.from ? std::optional(rollback) : std::nullopt;
  }
  // The producer is newer than the copy, unless its id has expired or has gone on to another producer.
  const bool is_retired = writer.timestamp < oldest_checkable_ms_ || writer.epoch.value() >= INT16_MAX - 1;
  if (predates_earlier_restore || (is_retired && !writer.open)) return std::nullopt;
  return Rollback{{},
                  is_retired ? tier::Decision{writer.decision.epoch, writer.decision.offset + 1} : tier::Decision{},
                  oldest_checkable_ms_};
}

}  // namespace edgelog::restore
