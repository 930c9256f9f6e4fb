// A new beginning of a replica's log: what it holds is damaged, or ends before the leader's begins. First the change is
// written down, then it takes effect; the new segment has a name that no file has had.
#include <algorithm>

#include "cloud-broker/partition/partition_log.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

Result<disklog::Restarted> PartitionLog::plan_restart(Offset base, Offset log_start) {
  ASSERT(quiet() && !truncating());
  TRY(context_.disk.make_directory(path()));
  // Of what is damaged beyond its manifest not even the versions are known.
  auto names = TAKE(context_.disk.list(path()));
  for (const std::string& name : names) next_version_ = std::max(next_version_, disklog::version_in(name) + 1);
  disklog::SegmentInfo made;
  made.base = made.end = base;
  made.version = next_version_++;
  auto fresh = context_.disk.open(segment_path(made), port::OpenMode::fresh);
  if (!fresh) return std::move(fresh).error();
  context_.disk.close(*fresh);
  note_vote(term_, observer, vote_floor_);
  const disklog::Restarted out{base, made.version, base - std::min(base, log_start)};
  change(out);
  truncation_ = context_.last_change;
  return out;
}

// Also what recovery does with the change.
void PartitionLog::forget_all(const disklog::Restarted& change) {
  for (const Segment& segment : segments_) context_.files.close(segment.key);
  segments_.clear();
  begin_log(change.base);
  active().info.version = change.version;
  next_version_ = std::max(next_version_, change.version + 1);
  epochs_.clear();
  marks_.clear();
  horizons_.clear();
  horizons_applied_ = 0;
  snapshots_.clear();
  durable_snapshot_ = confirmed_snapshot_ = Offset{-1};
  log_start_ = flushed_start_ = change.base + -change.tiered;  // T4
  released_ = compacted_through_ = sealed_compacted_ = durable_compacted_ = change.base;
}

Status PartitionLog::restart(const disklog::Restarted& change) {
  ASSERT(truncating() && quiet());
  truncation_ = 0;
  ++truncations_;
  LOG(info, "{}: beginning again at offset {}; the data is copied from other brokers", path(), change.base.value());
  if (!std::exchange(why_damaged_, {}).empty())
    context_.metrics.damaged_partitions.set(context_.metrics.damaged_partitions.value() - 1);
  forget_all(change);
  bare_ = named_ = false;
  pass_ = {};
  producers_ = Producers();
  long_transactions_.clear();
  end_ = flushed_ = committed_ = change.base;
  flushed_epoch_ = LeaderEpoch{-1};
  bytes_since_snapshot_ = 0;
  trim_waits_ = false;
  for (auto& hint : hints_) hint = {};
  recent_.clear();
  touched_ = true;
  save_manifest();
  save_segments();
  // At once: snapshots of these names may soon be made again.
  auto names = TAKE(context_.disk.list(path()));
  const std::string kept = disklog::segment_name(change.base, change.version);
  for (const std::string& name : names)
    if (name != kept && !name.starts_with("manifest")) TRY(context_.disk.remove(path() + "/" + name));
  return Ok{};
}

Result<Offset> PartitionLog::take_producers(Bytes producers, bool all) {
  auto page = TAKE(Producers::restore(producers));
  producers_.take_over(page, end_);
  if (bare_ || !all) return end_;
  if (newest_snapshot() == end_) {  // it lacks them
    snapshots_.pop_back();
    ++truncations_;
    durable_snapshot_ = std::min(durable_snapshot_, newest_snapshot());
    confirmed_snapshot_ = std::min(confirmed_snapshot_, newest_snapshot());
  }
  TRY(write_snapshot());
  return end_;
}

}  // namespace edgelog::broker
