// Follows the restore of a newer backup, which returns records that an earlier restore or an undelete had taken. That
// backup knows nothing of the log in between, so the broker names too late a fork. Only with union_read.
#include <algorithm>

#include "common/refill/lost_reads.h"
#include "lake/writer/topic_copy.h"

namespace edgelog::lake {
namespace {

// The losses that have led to the log which the table reads, the earliest first.
std::vector<LostRows> losses_before(const Position& position, std::int32_t partition, std::vector<LostRows> all) {
  const std::int64_t settled_ms = refill::LostReads(position.lost_reads).last_return_ms();
  std::erase_if(all, [&](const LostRows& lost) {
    return lost.partition != partition || lost.read_in_epoch == no_epoch || lost.stored_before_ms <= settled_ms ||
           lost.noticed_in_epoch > position.epoch;
  });
  return all;
}

}  // namespace

Status TopicCopy::follow_returned_records(const Uuid& topic_id) {
  const Progress& progress = table_->pending();
  const std::vector<LostRows> lost = progress.eras.lost_rows(topic_id);
  if (lost.empty() || !progress.eras.follows(topic_id)) return Ok{};
  const auto facts = TAKE(around_.log.facts(topic_, progress.positions));
  for (const auto& [partition, position] : progress.positions)
    if (facts.contains(partition))
      TRY(find_returned_records(partition, facts.at(partition), losses_before(position, partition, lost)));
  return Ok{};
}

// The proof: the log has an epoch's records beyond the point at which it once lost them, and was restored right there.
Status TopicCopy::find_returned_records(std::int32_t partition, const LogFacts& log, std::span<const LostRows> losses) {
  const bool has_epoch_fallen = log.epoch < table_->pending().positions.at(partition).epoch;
  if (log.fork < 0 && !has_epoch_fallen) return Ok{};
  for (; !losses.empty(); losses = losses.subspan(1)) {
    const LostRows& lost = losses.front();
    const auto end = TAKE(around_.senders->end_of_epoch(topic_, partition, lost.last_epoch_before()));
    if (end <= std::max(lost.from, log.first) || (end != log.fork && !has_epoch_fallen)) continue;
    const std::int64_t fork = std::ranges::min(losses, {}, &LostRows::from).from;
    skip_returned_records(partition, {.end = std::min(end, lost.to), .epoch = log.epoch, .fork = fork});
    break;
  }
  return Ok{};
}

// The table has the records from the fork to the end as lost rows, so readers skip them in the log, like refills.
void TopicCopy::skip_returned_records(std::int32_t partition, const LogFacts& returned) {
  Position& position = table_->pending().positions.at(partition);
  move_position(partition, returned, resume({position.next, position.last}, returned));
  refill::LostReads reads(position.lost_reads);
  reads.add_returned({returned.fork, returned.end, table_->pending().eras.start_ms()});
  position = {.next = returned.end, .epoch = returned.epoch, .lost_reads = reads.text()};
}

}  // namespace edgelog::lake
