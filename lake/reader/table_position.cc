#include "lake/reader/table_position.h"

#include "common/refill/lost_reads.h"
#include "lake/reader/batches.h"
#include "lake/requests/request.h"
#include "ops/kafka/epochs.h"

namespace edgelog::ops {
namespace {

// A refill may bring the same event to the same offset, behind other records than before.
enum class LastRecord : std::uint8_t { other, same, refilled };

LastRecord compare_last_record(Cluster& cluster, const PartitionInLog& log, const lake::Position& position) {
  LastRecord found = LastRecord::other;
  const auto compare = [&](std::int64_t offset, std::int64_t time_ms, const record::RecordView& one) {
    const EventView event{.record = one};
    if (offset != position.last || lake::record_hash(time_ms, event.key(), event.value()) != position.hash) return;
    const bool is_first = event.header(refill::refill_header).empty() && event.header(refill::backlog_header).empty();
    found = is_first ? LastRecord::same : LastRecord::refilled;
  };
  const auto batches = fetch_batches(cluster, {log.topic, log.range.partition, position.last}, 1);
  return batches && batches->visit_records(compare) ? found : LastRecord::other;
}

}  // namespace

Status follow_restore(Cluster& cluster, const PartitionInLog& log, lake::Position& position,
                      std::vector<lake::LostRows>& lost) {
  const std::int64_t epoch = log.epoch.value();
  if (position.epoch < 0 || position.epoch >= epoch) return Ok{};
  const LeaderEpoch read_in{static_cast<std::int32_t>(position.epoch)};
  const auto fork = end_of_epoch(cluster, log.topic, log.range.partition, read_in);
  if (!fork) return fork.error();
  if (*fork < 0 || *fork >= position.next) return Ok{};
  if (position.last >= *fork && compare_last_record(cluster, log, position) == LastRecord::same) return Ok{};

  lost.push_back({log.range.partition.value(), *fork, position.next, position.epoch, epoch, io::wall_now().value()});
  refill::LostReads reads(position.lost_reads);
  reads.add({position.epoch, epoch, *fork, position.next});
  position = {.next = *fork, .epoch = epoch, .lost_reads = reads.text()};
  return Ok{};
}

lake::LostRows rows_of_removed(std::int32_t partition, const lake::Position& position) {
  return {partition, 0, position.next, position.epoch, position.epoch + lake::restore_leap_min, io::wall_now().value()};
}

bool log_continues(Cluster& cluster, const PartitionInLog& log, const lake::Position& position) {
  if (position.next > log.range.to) return false;
  return position.last < log.range.from || compare_last_record(cluster, log, position) != LastRecord::other;
}

}  // namespace edgelog::ops
