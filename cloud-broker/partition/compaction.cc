// A partition's side of compaction: when it is due, and how new files replace old ones. New files are synced before a
// change names them; old ones are deleted when that change is durable. compaction_pass.h writes them.
#include <algorithm>
#include <string>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker {

// S10. Recovery from any snapshot, and every replica, must see the end of a transaction whose records it has seen.
bool PartitionLog::may_drop_marker(const record::BatchHeader& marker) const {
  const Offset next = marker.next_offset();
  if (next > durable_compacted_ || (!snapshots_.empty() && next > snapshots_.front())) return false;
  if (next > kept_by_all() || may_end_epoch(next)) return false;
  return producers_.transactions().last_marker(marker.producer_id).offset != marker.base_offset;
}

// The end of the closed segments that hold no undecided transaction (S8) and are older than min.compaction.lag.ms.
Offset PartitionLog::compactable_end(WallMillis wall) {
  const Offset decided = std::min(settled(), last_stable());
  const std::int64_t lag_ms = settings_.min_compaction_lag_ms;
  Offset end = segments_.front().info.base;
  for (std::size_t i = 0; i + 1 < segments_.size(); ++i) {
    const auto& info = segments_[i].info;
    if (info.end > decided || (lag_ms > 0 && context_.age_ms(info.last_append_ms, wall) < lag_ms)) break;
    end = info.end;
  }
  return end;
}

bool PartitionLog::worth_compacting(Offset end, WallMillis wall) const {
  std::uint64_t clean = 0, dirty = 0;
  for (std::size_t i = 0; i + 1 < segments_.size(); ++i) {
    const auto& info = segments_[i].info;
    if (info.end > end) break;
    if (compaction_overdue(info, wall)) return true;
    (info.end <= compacted_through_ ? clean : dirty) += info.size;
  }
  return dirty > 0 &&
         dirty * 100 >= (clean + dirty) * static_cast<std::uint64_t>(settings_.min_cleanable_dirty_percent);
}

std::optional<Offset> PartitionLog::compaction_due(WallMillis wall) {
  if (!why_damaged_.empty() || !settings_.cleanup_compact || compacting_ > 0) return std::nullopt;
  const Offset end = compactable_end(wall);
  return worth_compacting(end, wall) ? std::optional(end) : std::nullopt;
}

// Only where every file was swapped is all below compacted with what the pass saw: one that was not may hold older
// values of the others' keys, which would come back once their tombstones go.
void PartitionLog::end_pass() {
  if (compacting_ > 0 || !pass_.begun || !pass_.whole) return;
  compacted_through_ = std::max(compacted_through_, pass_.through);
  save_manifest();
}

void PartitionLog::replace_segments(Replacement made, port::FileId file) {
  ++compacting_;
  // No journal has what only this file holds: its directory's own name must be there too.
  std::vector<std::string> directories{path()};
  if (!named_) directories.emplace_back(disklog::partitions_directory);
  context_.disk.sync({file}, std::move(directories), port::Urgency::background,
                     [this, alive = std::weak_ptr<bool>(alive_), made = std::move(made)](Status status) {
                       if (!alive.lock()) return;
                       --compacting_;
                       const bool gone = !status && status.error().code == Code::not_found && removed_;
                       if (!status && !gone) return context_.fail(std::move(status).error());
                       named_ = true;
                       const bool splits = made.info.base > made.input_base;
                       splits ? split_in(made) : swap_in(made);
                       end_pass();
                     });
}

Segment PartitionLog::segment_of(const Replacement& replacement) {
  Segment made;
  made.info = replacement.info;
  made.key = context_.files.new_key();
  made.synced = made.reserved = made.info.size;
  made.named = true;
  made.index = std::make_unique<disklog::SegmentIndex>(replacement.index);  // or the first read walks the whole file
  write_index(made);
  return made;
}

// The new file is durable. It takes the place of the old ones unless they changed meanwhile, or somebody copies the log
// again and may have read a value whose tombstone is gone from it. A planned truncation holds an old file's size.
void PartitionLog::swap_in(const Replacement& replacement) {
  const disklog::SegmentInfo& info = replacement.info;
  const std::vector<std::uint32_t>& versions = replacement.versions;
  const auto first =
      std::find_if(segments_.begin(), segments_.end(), [&](const Segment& s) { return s.info.base == info.base; });
  std::size_t count = 0;
  for (auto at = first; at != segments_.end() && at->info.base < info.end; ++at, ++count) {
    if (count >= versions.size() || at->info.version != versions[count]) break;
  }
  const bool same = !removed_ && pass_.kept_by_all <= kept_by_all() && count == versions.size() &&
                    first != segments_.end() && std::next(first, static_cast<std::ptrdiff_t>(count)) != segments_.end();
  if (!same || !why_damaged_.empty() || truncating()) {
    pass_.whole = false;
    if (!removed_) context_.doomed.push_back(segment_path(info));
    return;
  }
  for (auto at = first; at != std::next(first, static_cast<std::ptrdiff_t>(count)); ++at) {
    context_.files.close(at->key);
    context_.doomed.push_back(segment_path(at->info));
    context_.doomed.push_back(path() + "/" + disklog::index_name(at->info.base, at->info.version));
  }
  recent_.clear();
  *first = segment_of(replacement);
  segments_.erase(std::next(first), std::next(first, static_cast<std::ptrdiff_t>(count)));
  save_manifest();
  context_.metrics.compactions.add();
  change(disklog::Replaced{info.base, info.end, info.version, info.size});
}

}  // namespace edgelog::broker
