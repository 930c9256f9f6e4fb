#include "tests/sim/cluster/ledger.h"

#include <fmt/format.h>

#include "common/record/transaction_marker.h"
#include "tests/sim/broker/each_record.h"

namespace edgelog::sim::cluster {

Ledger::Number Ledger::begin(std::string key) {
  return entries_.emplace(static_cast<Number>(entries_.size()), Entry{std::move(key)}).first->first;
}

void Ledger::observed(Number number, bool committed, std::string_view source) {
  Entry& entry = entries_.at(number);
  const auto text = [&] {
    return fmt::format("{} shows transaction {} as {}", source, number, committed ? "committed" : "aborted");
  };
  checker_.expect(!committed || entry.may_commit, Check::aborted, text);
  checker_.expect(entry.committed.value_or(committed) == committed, Check::atomic, text);
  entry.committed = committed;
}

Offset Ledger::read(Bytes batches, const Aborted& aborted, Offset from, Visible& into) {
  std::set<ProducerId> aborting;
  auto range = aborted.begin();
  while (const auto batch = record::next_batch(batches)) {
    const record::BatchHeader header = *record::parse_header(*batch);
    from = header.next_offset();
    for (; range != aborted.end() && range->first_offset < from; ++range) aborting.insert(range->producer_id);
    if (const auto marker = record::parse_marker(*batch); marker && !marker->commit) aborting.erase(marker->producer);
    if (header.control() || aborting.contains(header.producer_id)) continue;
    sim::shard::each_record(*batch, [&](Offset offset, const record::RecordView& view, std::int64_t) {
      into[offset] = std::stoll(std::string(as_text(*view.value)));
      observed(into[offset], true, "a read");
    });
  }
  return from;
}

void Ledger::check_complete(const Visible& visible) {
  std::set<Number> numbers;
  for (const auto& each : visible)
    checker_.expect(numbers.insert(each.second).second, Check::once,
                    [&] { return fmt::format("transaction {} was read twice", each.second); });
  for (const auto& [number, entry] : entries_) observed(number, numbers.contains(number), "a whole partition");
}

void Ledger::check_replica(edgelog::broker::Partition& partition, const Visible* consumed) {
  Visible visible;
  for (Offset from = partition.local_start(); from < partition.last_stable();) {
    const auto part = partition.read(from, 1 << 20, true, partition.last_stable());
    if (part.batches.empty()) break;
    Aborted aborted;
    const auto ranges = partition.aborted(from, part.next);
    if (!ranges) break;
    for (const auto& range : *ranges) aborted.push_back({range.producer, range.first});
    from = read(part.batches, aborted, from, visible);
  }
  if (!partition.damage().empty()) return;  // found by this read; it will be copied again
  if (consumed != nullptr) {
    checker_.expect(visible == Visible(consumed->lower_bound(partition.local_start()), consumed->end()), Check::atomic,
                    [] { return "a replica shows other transactions than the consumer read"; });
    return;
  }
  std::map<std::string, Number> held, expected;
  for (const auto& [offset, number] : visible) held[key(number)] = number;
  for (const auto& [number, entry] : entries_)
    if (entry.committed.value_or(false)) expected[entry.key] = number;
  checker_.expect(held == expected, Check::latest, [] { return "a replica lacks the last committed value of a key"; });
}

}  // namespace edgelog::sim::cluster
