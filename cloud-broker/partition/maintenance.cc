// What the store does by the clock: it watches the free space, and runs retention and compaction in steps that are
// short enough for the loop to keep serving.
#include <algorithm>
#include <utility>

#include "cloud-broker/partition/compaction_pass.h"
#include "cloud-broker/partition/store_state.h"
#include "common/base/log.h"

namespace edgelog::broker {

namespace {
// A disk counts as full unless the largest usual batch fits, with what is reserved for it. With less, the broker would
// be ready until the next append.
constexpr std::uint64_t usual_append_bytes = (1 << 20) + (256 << 10);
constexpr Duration compaction_pause = milliseconds(1);  // from the beginning of one step to the next
constexpr Duration retention_pause = milliseconds(5);   // likewise
constexpr int retention_changes_max = 64;               // of a step; a change may create or delete some files
constexpr int retention_visits_max = 1024;              // likewise, of partitions
constexpr std::size_t retention_files_max = 32;         // that wait for the next round to be deleted
}  // namespace

void StoreContext::watch_space() {
  const bool room = has_room(usual_append_bytes);
  if (room && full) LOG(info, "disk space available; accepting writes");
  if (!room && !full) LOG(warning, "{}", no_room("the disk is full", usual_append_bytes).what);
  set_full(!room);
}

void StoreState::maintain() {
  to_retain_.clear();
  context.retain_soon.clear();
  const bool begins_compactions = to_compact_.empty();
  for (auto& [id, partition] : partitions) {
    to_retain_.push_back(id);
    if (begins_compactions && partition->settings().cleanup_compact) to_compact_.push_back(id);
  }
}

void StoreState::look_around(Instant now) {
  context.watch_space();
  if (!checkpoint_ && anything_dirty() && context.metrics.rounds.value() == rounds_at_tick_) begin_checkpoint();
  rounds_at_tick_ = context.metrics.rounds.value();
  if (const auto waits = journal_ ? journal_->scrub(now) : Result<bool>(false); !waits)
    trouble(waits.error());
  else if (*waits && !checkpoint_)
    begin_checkpoint();
  // Time that did not count does so now, so records may have expired.
  const std::size_t spans = context.config.clock_jumps != nullptr ? context.config.clock_jumps->skipped.size() : 0;
  if (spans < std::exchange(skipped_spans_, spans)) next_maintenance_ = now;
  if (!to_retain_.empty()) return;
  to_retain_.assign(context.retain_soon.begin(), context.retain_soon.end());
  context.retain_soon.clear();
}

void StoreState::retain(Instant now, WallMillis wall) {
  const std::uint64_t last_change = context.last_change + retention_changes_max;
  // The round that makes a deletion durable removes all of its files in one turn.
  std::size_t pruned = 0;
  const auto enough = [&] {
    return context.last_change >= last_change || pruned >= retention_files_max ||
           (context.doomed.size() >= retention_files_max && !context.pending_meta.empty());
  };
  for (int visits = 0; visits < retention_visits_max && !to_retain_.empty() && !enough(); ++visits) {
    Partition* const partition = find(to_retain_.front());
    to_retain_.pop_front();
    if (partition == nullptr) continue;
    PartitionLog& log = partition->log();
    if (log.damage().empty() && !log.truncating()) pruned += log.prune_snapshots();
    log.retain(wall);
    log.expire_producers(wall);
    trim_waits_ |= log.trim_waits();
    if (log.shedding_due() && std::ranges::count(to_compact_, log.id()) == 0) to_compact_.push_back(log.id());
  }
  retain_at_ = to_retain_.empty() ? never : now + retention_pause;
  if (!to_retain_.empty()) return;
  limit_producers();
  // Under a steady small load neither the journal nor idleness asks for one.
  if (std::exchange(trim_waits_, false) && !checkpoint_) begin_checkpoint();
  if (!to_compact_.empty()) compact_at_ = now;
  context.metrics.pending_bytes.set(static_cast<std::int64_t>(context.pending_bytes));
}

void StoreState::limit_producers() {
  std::size_t producers = 0;
  PartitionLog* most = nullptr;
  for (auto& [id, partition] : partitions) {
    PartitionLog& log = partition->log();
    producers += log.producers().size();
    if (most == nullptr || log.producers().size() > most->producers().size()) most = &log;
  }
  // Of the partition with the most, a sixteenth of all at once, so that it does not happen with every id.
  if (most != nullptr && producers > context.config.producer_ids_max)
    most->evict_producers(producers - context.config.producer_ids_max + context.config.producer_ids_max / 16);
  context.metrics.producer_ids.set(static_cast<std::int64_t>(producers));
}

void StoreState::compact(Instant now, WallMillis wall) {
  // Steps grow with what was appended since the previous one, or a busy loop would leave compaction behind.
  const std::uint64_t appended = context.metrics.appended_bytes.value();
  const std::uint64_t step = context.config.compaction_step_bytes;
  std::uint64_t budget = std::clamp(2 * (appended - std::exchange(bytes_at_compaction_, appended)), step, 16 * step);
  if (now < compaction_paused_until) to_compact_.clear();
  while (budget > 0 && !failed_ && (compaction_ || !to_compact_.empty())) {
    if (compaction_) {
      if (!compaction_->step(budget, wall)) compaction_.reset();
      continue;
    }
    Partition* const partition = find(to_compact_.front());
    to_compact_.pop_front();
    if (partition == nullptr) continue;
    if (const auto from = partition->log().shedding_due())
      compaction_ = std::make_unique<CompactionPass>(context, partition->log(), *from);
    else if (const auto end = partition->log().compaction_due(wall))
      compaction_ = std::make_unique<CompactionPass>(context, partition->log(), *end);
  }
  compact_at_ = compaction_ || !to_compact_.empty() ? now + compaction_pause : never;
}

void StoreState::stop_compacting() {
  if (compaction_) compaction_->abandon();
  compaction_.reset();
}

void StoreState::tick(Instant now, WallMillis wall) {
  if (failed_ || closing_) return;
  if (now >= next_idle_check_) {
    next_idle_check_ = now + context.config.checkpoint_idle;
    look_around(now);
  } else if (context.full) {
    context.watch_space();
  }
  // A pass that is under way ends first, or the last partitions might never have their turn.
  if (now >= next_maintenance_ && retain_at_ == never) {
    next_maintenance_ = now + context.config.maintenance_interval;
    maintain();
  }
  if (!to_retain_.empty()) retain(now, wall);
  if (now >= compact_at_) compact(now, wall);
  start_round();
}

Instant StoreState::deadline() const {
  if (failed_ || closing_) return never;
  return std::min({next_idle_check_, retain_at_ != never ? retain_at_ : next_maintenance_, compact_at_});
}

}  // namespace edgelog::broker
