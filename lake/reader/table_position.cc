#include "lake/reader/table_position.h"

#include "common/refill/lost_reads.h"
#include "common/refill/resume.h"
#include "erase/request/request.h"
#include "lake/reader/batches.h"
#include "ops/kafka/epochs.h"

namespace edgelog::ops {
namespace {

// A refill may bring the same event to the same offset, behind other records than before.
enum class LastRecord : std::uint8_t { other, same, refilled };

Result<LastRecord> compare_last_record(Cluster& cluster, const PartitionInLog& log, const lake::Position& position) {
  LastRecord found = LastRecord::other;
  const auto compare = [&](std::int64_t offset, std::int64_t time_ms, const record::RecordView& one) {
    const EventView event{.record = one};
    if (offset != position.last || lake::record_hash(time_ms, event.key(), event.value()) != position.hash) return;
    const bool is_first = event.header(refill::refill_header).empty() && event.header(refill::backlog_header).empty();
    found = is_first ? LastRecord::same : LastRecord::refilled;
  };
  const auto batches = fetch_batches(cluster, {log.topic, log.range.partition, position.last}, 1);
  if (!batches) return batches.error().code == Code::not_found ? Result<LastRecord>(found) : batches.error();
  if (batches->all.empty() && position.last < batches->high_watermark)
    return Error{Code::timeout, log.topic + ": the broker has not delivered the last record that the lake has read"};
  TRY(batches->visit_records(compare));
  return found;
}

}  // namespace

Status follow_restore(Cluster& cluster, const PartitionInLog& log, lake::Position& position,
                      std::vector<lake::LostRows>& lost) {
  const std::int64_t epoch = log.epoch.value();
  if (position.epoch < 0 || position.epoch >= epoch) return Ok{};
  const LeaderEpoch read_in{static_cast<std::int32_t>(position.epoch)};
  const auto fork = TAKE(end_of_epoch(cluster, log.topic, log.range.partition, read_in));
  Result<LastRecord> last = LastRecord::other;
  if (fork >= 0 && position.last >= fork)
    TRY(cluster.retrying([&]() -> Status {
      last = compare_last_record(cluster, log, position);
      return last ? Status(Ok{}) : last.error();
    }));
  const refill::LogFacts facts{.fork = fork, .same_record = *last == LastRecord::same};
  if (refill::resume({position.next, position.last}, facts).kind != refill::Resumption::restored) return Ok{};

  lost.push_back({log.range.partition.value(), fork, position.next, position.epoch, epoch, io::wall_now().value()});
  refill::LostReads reads(position.lost_reads);
  reads.add({position.epoch, epoch, fork, position.next});
  position = {.next = fork, .epoch = epoch, .lost_reads = reads.text()};
  return Ok{};
}

lake::LostRows rows_of_removed(std::int32_t partition, const lake::Position& position) {
  return {partition, 0, position.next, position.epoch, position.epoch + lake::restore_leap_min, io::wall_now().value()};
}

bool log_continues(Cluster& cluster, const PartitionInLog& log, const lake::Position& position) {
  if (position.next > log.range.to) return false;
  if (position.last < log.range.from) return true;
  const auto last = compare_last_record(cluster, log, position);
  return last && *last != LastRecord::other;
}

}  // namespace edgelog::ops
