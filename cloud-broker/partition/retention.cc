// Retention: segments by age and size, records by request, producers by age and number. The leader decides it;
// followers take over its log start and its horizons.
#include <algorithm>
#include <ranges>
#include <utility>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/log/site_index_name.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/partition/segment_limits.h"
#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/wire/lake_wait.h"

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

void PartitionLog::set_settings(const TopicSettings& settings) {
  if (std::exchange(configured_, true) && settings != settings_) context_.retain_soon.insert(id_);
  settings_ = settings;
}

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
    if (segments_.front().info.base < log_start_) context_.retain_soon.insert(id_);
  }
  return true;
}

// max.compaction.lag.ms (KIP-354). Where a crash lost the time of the first append, that of the last one counts.
bool PartitionLog::compaction_overdue(const disklog::SegmentInfo& segment, WallMillis wall) const {
  const std::int64_t since = segment.first_append_ms >= 0 ? segment.first_append_ms : segment.last_append_ms;
  return settings_.cleanup_compact && segment.end > compacted_through_ &&
         context_.age_ms(since, wall) >= settings_.max_compaction_lag_ms;
}

bool PartitionLog::spans_periods(const disklog::SegmentInfo& segment) const {
  return !same_period(settings_, id_, segment.first_append_ms, segment.last_append_ms);
}

bool PartitionLog::exceeds_bytes(const disklog::SegmentInfo& segment) const {
  const std::uint64_t limit = segment_bytes_limit(settings_);
  return limit < static_cast<std::uint64_t>(settings_.segment_bytes) && segment.size > limit;
}

// Retention and compaction work on closed segments only.
bool PartitionLog::closes_active(WallMillis wall) const {
  const auto& info = active().info;
  if (info.size == 0 || info.last_append_ms < 0 || settings_.segment_ms < 0 || !quiet()) return false;
  if (context_.age_ms(info.first_append_ms, wall) >= settings_.segment_ms || compaction_overdue(info, wall))
    return true;
  const bool expired =
      settings_.retention_ms >= 0 && context_.age_ms(info.last_append_ms, wall) > settings_.retention_ms;
  return settings_.cleanup_delete &&
         (expired || settings_.retention_bytes == 0 || info.end <= std::max(log_start_, released_) ||
          spans_periods(info) || exceeds_bytes(info));
}

void PartitionLog::correct_stamps(WallMillis wall) {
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
  // A crash loses the time of the records that were on their way. They are no younger than those that follow them, or
  // than the present. A copy that is under way waits for the next records, so that it keeps their true age.
  std::int64_t later_ms = vote_ == observer ? -1 : wall.value();
  for (auto& segment : segments_ | std::views::reverse) {
    disklog::SegmentInfo& info = segment.info;
    if (info.size == 0) continue;
    if (info.last_append_ms < 0 && later_ms >= 0) {
      info.last_append_ms = later_ms;
      if (info.first_append_ms < 0) info.first_append_ms = later_ms;
      save_manifest();
    }
    later_ms = info.last_append_ms;
  }
}

// The space that a segment took ahead of its need would stay lost for as long as the segment lives. So would the end of
// a segment that was split, which its file must keep until the split is durable.
void PartitionLog::release_preallocated() {
  if (split_change_ > context_.durable_change) return void(context_.retain_soon.insert(id_));
  // After a crash nobody knows that the file is longer than its segment.
  if (Segment& oldest = segments_.front(); context_.full && oldest.info.compacted) oldest.reserved = UINT64_MAX;
  for (Segment& segment : std::span(segments_).first(segments_.size() - 1)) {
    if (segment.reserved <= segment.info.size || segment.info.end > flushed_) continue;
    segment.reserved = segment.info.size;
    const auto opened = file(segment);
    const Status released = opened ? context_.disk.truncate(*opened, segment.info.size) : opened.error();
    if (!released) LOG(warning, "{}", released.error().what);
  }
}

// Below the result, everything has outlived retention.ms and may go. The age of a segment is that of its last append,
// so a record's own timestamp deletes nothing early or late.
Offset PartitionLog::expired_end(WallMillis wall, const ClockJumps* jumps, std::int64_t extra_ms) {
  const auto expired = [&](std::int64_t stamp_ms) {
    return stamp_ms >= 0 &&
           without_jumps(jumps, WallMillis{stamp_ms}, wall).value() - stamp_ms - extra_ms > settings_.retention_ms;
  };
  Offset end = log_start_;
  if (settings_.retention_ms < 0) return end;
  const Offset decided = std::min(settled(), last_stable());  // S8
  for (const Segment& segment : segments_) {
    const disklog::SegmentInfo& info = segment.info;
    // T4: a new copy of a tiered partition may begin with an empty segment, which tells nothing of what lies before it.
    const bool never_written = info.size == 0 && info.last_append_ms < 0 && info.base <= end;
    if ((never_written || expired(info.last_append_ms)) && info.end <= decided) {
      end = std::max(end, info.end);
      continue;
    }
    if (!spans_periods(info)) break;
    for (const disklog::TimeMark& mark : marks_)
      if (mark.offset <= decided && expired(mark.ms)) end = std::max(end, mark.offset);
    break;
  }
  return end;
}

// Below the result, everything may go because what follows it fills retention.bytes.
Offset PartitionLog::surplus_end() {
  Offset end = log_start_;
  if (settings_.retention_bytes < 0) return end;
  const Offset decided = std::min(settled(), last_stable());  // S8
  const auto wanted = static_cast<std::uint64_t>(settings_.retention_bytes);
  std::uint64_t bytes = size_bytes();
  for (Segment& segment : std::span(segments_).first(segments_.size() - 1)) {
    const disklog::SegmentInfo& info = segment.info;
    if (info.end > decided) break;
    if (bytes - info.size >= wanted) {
      bytes -= info.size;
      end = std::max(end, info.end);
      continue;
    }
    if (bytes <= wanted || !exceeds_bytes(info)) break;
    const auto index = index_of(segment);
    if (!index) failed(index.error());
    return index ? std::max(end, (*index)->find_position(bytes - wanted).offset) : end;
  }
  return end;
}

void PartitionLog::wait_for_lake(Offset unread) {
  if (std::exchange(unread_by_lake_, unread) < unread && keeps_expired_for_lake_) context_.retain_soon.insert(id_);
}

// retention.bytes protects the disk, so it waits for no lake.
Offset PartitionLog::deletable_end(WallMillis wall) {
  const ClockJumps* const jumps = context_.config.clock_jumps;
  const Offset expired = expired_end(wall, jumps);
  Offset end = std::max(std::min(expired, unread_by_lake_), surplus_end());
  if (end < expired) end = std::max(end, expired_end(wall, jumps, wire::lake_wait_ms_max));
  keeps_expired_for_lake_ = end < expired;
  return end;
}

// While a truncation is on its way nothing is decided about the end that it takes: a start would do it after the
// truncation.
void PartitionLog::retain(WallMillis wall) {
  if (!why_damaged_.empty() || truncating()) return;
  correct_stamps(wall);
  if (closes_active(wall)) {
    if (auto rolled = roll(active().info.last_append_ms, Purpose::retention); !rolled) failed(rolled.error());
  }
  keeps_expired_for_lake_ = false;
  if (settings_.cleanup_delete && leading_) set_log_start(deletable_end(wall));
  if (!why_damaged_.empty()) return;
  trim();
  release_preallocated();
}

std::int64_t PartitionLog::overdue(WallMillis wall) {
  const ClockJumps* const jumps = context_.config.clock_jumps;
  if (jumps == nullptr || !why_damaged_.empty() || !leading_ || !settings_.cleanup_delete) return 0;
  return std::max<std::int64_t>(0, expired_end(wall, nullptr) - expired_end(wall, jumps));
}

PartitionLog::Stamp PartitionLog::stamp_at(Offset batch) const {
  const disklog::SegmentInfo& info = segments_[segment_holding(batch)].info;
  if (spans_periods(info)) {
    const auto mark = std::ranges::upper_bound(marks_, batch, {}, &disklog::TimeMark::offset);
    if (mark != marks_.end() && mark->offset < info.end) return {mark->offset, mark->ms};
  }
  return {info.end, info.last_append_ms};
}

// A segment below log start goes once a durable snapshot remembers its producers, and no truncation can take that.
void PartitionLog::trim() {
  Offset remembered{-1};
  for (const Offset snapshot : snapshots_)
    if (snapshot <= std::min(confirmed_snapshot_, settled())) remembered = snapshot;
  std::size_t count = 0;
  bool waits = false;
  while (count + 1 < segments_.size() && segments_[count].info.end <= std::max(log_start_, released_)) {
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
    if (info.size >= disklog::site_indexed_bytes_min)
      context_.doomed.push_back(path() + "/" + disklog::site_index_name(info));
    context_.metrics.segments_deleted.add();
  }
  segments_.erase(segments_.begin(), segments_.begin() + static_cast<std::ptrdiff_t>(count));
  // Epochs go with their data, and when the next one has committed something: before that, replicas with all data may
  // lack the next marker, and a leader must know where theirs ended (K17 in cluster/README.md).
  // Those of records in the bucket stay as well.
  while (epochs_.size() > 1 && epochs_[1].start < std::min(segments_.front().info.base, log_start_))
    epochs_.erase(epochs_.begin());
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
  thin_marks(wall);
}

// Drops the marks that no horizon needs any more, and those whose neighbours are within a twelfth of their age. That
// keeps expired_end() within a tenth of any retention that the topic may get later.
void PartitionLog::thin_marks(WallMillis wall) {
  constexpr std::int64_t hour_ms = 3'600'000;
  const std::int64_t age_max = to_millis(context_.config.agent_producer_memory);
  const std::int64_t hourly_age_max = 2 * to_millis(context_.config.producer_memory);
  std::size_t kept = 0;
  for (std::size_t i = 0; i < marks_.size(); ++i) {
    if (i + 1 < marks_.size()) {
      const std::int64_t next_ms = marks_[i + 1].ms, age_ms = context_.age_ms(next_ms, wall);
      const std::int64_t spacing_ms = std::min(age_ms / 12, age_ms > hourly_age_max ? 48 * hour_ms : hour_ms);
      if (age_ms >= age_max || (kept > 0 && next_ms - marks_[kept - 1].ms <= spacing_ms)) continue;
    }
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
