// Retention: segments by age and size, records by request, producers by age and number. The leader decides it;
// followers take over its log start and its horizons.
#include <algorithm>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/partition_log.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

namespace {

// A stamp from a clock that was far ahead would keep its data until that time comes. True if it was changed.
bool pull_back(std::int64_t& stamp_ms, WallMillis wall) {
  constexpr std::int64_t lead_ms_max = 3'600'000;
  if (stamp_ms <= wall.value() + lead_ms_max) return false;
  stamp_ms = wall.value();
  return true;
}

}  // namespace

void PartitionLog::set_log_start(Offset offset) {
  ASSERT(offset >= log_start_ && offset <= committed_);  // S5
  if (offset == log_start_) return;
  log_start_ = offset;
  save_manifest();
  change(disklog::LogStart{offset});
}

bool PartitionLog::delete_records(Offset offset) {
  if (!why_damaged_.empty() || offset > committed_) return false;
  if (offset > log_start_) {
    set_log_start(offset);
    trim();
  }
  return true;
}

// max.compaction.lag.ms (KIP-354). Where a crash lost the time of the first append, that of the last one counts.
bool PartitionLog::compaction_overdue(const disklog::SegmentInfo& segment, WallMillis wall) const {
  const std::int64_t since = segment.first_append_ms >= 0 ? segment.first_append_ms : segment.last_append_ms;
  return settings_.cleanup_compact && segment.end > compacted_through_ &&
         context_.age_ms(since, wall) >= settings_.max_compaction_lag_ms;
}

// Retention and compaction work on closed segments only.
bool PartitionLog::closes_active(WallMillis wall) const {
  const auto& info = active().info;
  if (info.size == 0 || settings_.segment_ms < 0 || !quiet()) return false;
  const bool expired =
      settings_.retention_ms >= 0 && context_.age_ms(info.last_append_ms, wall) > settings_.retention_ms;
  return context_.age_ms(info.first_append_ms, wall) >= settings_.segment_ms || compaction_overdue(info, wall) ||
         (settings_.cleanup_delete && (expired || settings_.retention_bytes == 0));
}

// Age is that of a segment's last append, so a record's own timestamp deletes nothing early or late. While a truncation
// is on its way nothing is decided about the end that it takes: a start would do it after the truncation.
void PartitionLog::retain(WallMillis wall) {
  if (!why_damaged_.empty() || truncating()) return;
  // Not after any step back: if it is `wall` that is wrong, its correction would make these records old.
  if (context_.config.clock_jumps != nullptr && context_.config.clock_jumps->undone) {
    bool changed = false;
    for (auto& segment : segments_) {
      changed |= pull_back(segment.info.first_append_ms, wall);
      changed |= pull_back(segment.info.last_append_ms, wall);
    }
    for (auto& mark : marks_) changed |= pull_back(mark.ms, wall);
    if (changed) save_manifest();
  }
  for (auto& segment : segments_) {
    // Else a record that was on its way when the process died, and is acknowledged after the start, would be as old
    // as the time that nobody wrote down, and go at once.
    if (segment.info.last_append_ms >= 0 || segment.info.size == 0) continue;
    segment.info.last_append_ms = wall.value();
    if (segment.info.first_append_ms < 0) segment.info.first_append_ms = wall.value();
    save_manifest();
  }
  if (closes_active(wall)) {
    if (auto rolled = roll(std::max(wall.value(), active().info.last_append_ms)); !rolled) failed(rolled.error());
  }
  if (settings_.cleanup_delete && leading_) {
    std::uint64_t bytes = size_bytes();
    Offset start = log_start_;
    for (std::size_t i = 0; i + 1 < segments_.size(); ++i) {
      const auto& info = segments_[i].info;
      const bool expired =
          settings_.retention_ms >= 0 && context_.age_ms(info.last_append_ms, wall) > settings_.retention_ms;
      const bool too_much =
          settings_.retention_bytes >= 0 && bytes - info.size >= static_cast<std::uint64_t>(settings_.retention_bytes);
      if ((!expired && !too_much) || info.end > settled()) break;
      if (info.end > last_stable()) break;  // S8
      bytes -= info.size;
      start = std::max(start, info.end);
    }
    set_log_start(start);
  }
  trim();
}

// A segment below log start goes once a durable snapshot remembers its producers, and no truncation can take that.
void PartitionLog::trim() {
  Offset remembered{-1};
  for (const Offset snapshot : snapshots_)
    if (snapshot <= std::min(confirmed_snapshot_, settled())) remembered = snapshot;
  std::size_t count = 0;
  bool waits = false;
  while (count + 1 < segments_.size() && segments_[count].info.end <= log_start_) {
    if (segments_[count].info.end > remembered) {
      waits = true;
      break;
    }
    ++count;
  }
  trim_waits_ = waits;
  if (waits && newest_snapshot() < segments_[count].info.end) {
    if (auto written = write_snapshot(); !written) failed(written.error());
  }
  if (count == 0) return;
  const Offset through = segments_[count - 1].info.end;
  for (std::size_t i = 0; i < count; ++i) {
    const auto& info = segments_[i].info;
    context_.files.close(segments_[i].key);
    context_.doomed.push_back(segment_path(info));
    context_.doomed.push_back(path() + "/" + disklog::index_name(info.base, info.version));
    context_.metrics.segments_deleted.add();
  }
  segments_.erase(segments_.begin(), segments_.begin() + static_cast<std::ptrdiff_t>(count));
  // Epochs go with their data, and when the next one has committed something: before that, replicas with all data may
  // lack the next marker, and a leader must know where theirs ended (K17 in cluster/README.md).
  while (epochs_.size() > 1 && epochs_[1].start < segments_.front().info.base) epochs_.erase(epochs_.begin());
  save_manifest();
  change(disklog::Trimmed{through});
}

// Offset below which everything was appended at least `memory` ago, as far as the time marks tell.
Offset PartitionLog::expiry_horizon(Duration memory, WallMillis wall) const {
  const auto old = [&](std::int64_t stamp_ms) { return context_.age_ms(stamp_ms, wall) >= to_millis(memory); };
  Offset horizon{0};
  for (const auto& mark : marks_) {
    if (old(mark.ms)) horizon = mark.offset;
  }
  // An idle partition's last segment may have been rolled, and then its time is that of the roll.
  const bool rolled = active().info.size == 0 && segments_.size() > 1;
  const auto& newest = rolled ? segments_[segments_.size() - 2].info : active().info;
  if (newest.last_append_ms >= 0 && old(newest.last_append_ms)) horizon = end_;
  return horizon;
}

void PartitionLog::forget_producers(ProducerKind kind, Offset before) {
  if (producers_.forget(kind, before) == 0) return;
  horizons_.push_back({end_, static_cast<std::int8_t>(kind), before, last_epoch()});
  horizons_applied_ = horizons_.size();
  save_manifest();
  change(disklog::Horizon{end_, static_cast<std::int8_t>(kind), before, last_epoch()});
}

void PartitionLog::expire_producers(WallMillis wall) {
  if (!why_damaged_.empty() || truncating()) return;
  if ((producers_.size() > 0 || !producers_.transactions().empty()) && leading_) {
    forget_producers(ProducerKind::handed_out, expiry_horizon(context_.config.producer_memory, wall));
    forget_producers(ProducerKind::agent, expiry_horizon(context_.config.agent_producer_memory, wall));
  }
  // Marks that no horizon needs any more, and fewer of those that are days old.
  const std::int64_t age_max = to_millis(context_.config.agent_producer_memory);
  const std::int64_t dense_age_max = 2 * to_millis(context_.config.producer_memory);
  std::size_t kept = 0;
  for (std::size_t i = 0; i < marks_.size(); ++i) {
    const bool last = i + 1 == marks_.size();
    if (!last && context_.age_ms(marks_[i + 1].ms, wall) >= age_max) continue;
    const bool sparse = context_.age_ms(marks_[i].ms, wall) > dense_age_max;
    if (!last && kept > 0 && sparse && marks_[i].ms - marks_[kept - 1].ms < 86'400'000) continue;
    marks_[kept++] = marks_[i];
  }
  marks_.resize(kept);
}

void PartitionLog::evict_producers(std::size_t count) {
  count = std::min(count, producers_.size());
  if (count == 0 || !why_damaged_.empty() || truncating() || !leading_) return;
  const Offset before = producers_.horizon_forgetting(count);
  const std::size_t had = producers_.size();
  forget_producers(ProducerKind::handed_out, before);
  forget_producers(ProducerKind::agent, before);
  context_.metrics.producers_evicted.add(had - producers_.size());
}

void PartitionLog::add_horizon(const disklog::ProducerHorizon& horizon) {
  if (std::find(horizons_.begin(), horizons_.end(), horizon) != horizons_.end()) return;
  producers_.forget(static_cast<ProducerKind>(horizon.kind), horizon.before);
  horizons_.push_back(horizon);
  horizons_applied_ = horizons_.size();
  save_manifest();
  change(disklog::Horizon{horizon.at, horizon.kind, horizon.before, horizon.epoch});
}

void PartitionLog::apply_horizons(Offset before) {
  for (; horizons_applied_ < horizons_.size() && horizons_[horizons_applied_].at <= before; ++horizons_applied_) {
    const auto& horizon = horizons_[horizons_applied_];
    producers_.forget(static_cast<ProducerKind>(horizon.kind), horizon.before);
  }
}

}  // namespace edgelog::broker
