// What of a partition outlives the journal: the manifest, snapshots of producers, indexes, and what a checkpoint knows
// of them.
#include <algorithm>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/partition_log.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

void PartitionLog::save_manifest() {
  if (!std::exchange(manifest_dirty_, true) && !removed_) context_.unsaved[id_] = this;
}

void PartitionLog::save_segments() {
  if (!std::exchange(segments_dirty_, true) && !removed_) context_.unsaved[id_] = this;
}

disklog::Manifest PartitionLog::manifest() const {
  disklog::Manifest out;
  out.partition = id_;
  // A truncation takes effect once it is durable, so until then a start must find it in the journal.
  out.applied = truncation_ != 0 ? truncation_ - 1 : context_.last_change;
  out.log_start = log_start_;
  for (const auto& segment : segments_) out.segments.push_back(segment.info);
  out.epochs = epochs_;
  out.marks = marks_;
  out.horizons = horizons_;
  for (const Offset snapshot : snapshots_) {
    if (snapshot <= durable_snapshot_) out.snapshots.push_back(snapshot);
  }
  out.next_version = next_version_;
  out.compacted_through = compacted_through_;
  out.damage = why_damaged_;
  return out;
}

void PartitionLog::restore(disklog::Manifest from) {
  log_start_ = from.log_start;
  segments_.clear();
  for (const auto& info : from.segments) {
    Segment segment;
    segment.info = info;
    segment.key = context_.files.new_key();
    segment.named = true;
    segments_.push_back(std::move(segment));
  }
  epochs_ = std::move(from.epochs);
  manifest_epoch_ = last_epoch();
  marks_ = std::move(from.marks);
  horizons_ = std::move(from.horizons);
  snapshots_ = std::move(from.snapshots);
  durable_snapshot_ = confirmed_snapshot_ = newest_snapshot();
  named_ = true;
  next_version_ = from.next_version;
  durable_compacted_ = sealed_compacted_ = compacted_through_ = from.compacted_through;
  why_damaged_ = std::move(from.damage);
}

Buffer PartitionLog::seal_manifest() {
  // A snapshot that was written meanwhile is not in it: it counts once it is synced.
  manifest_dirty_ = newest_snapshot() > durable_snapshot_;
  sealed_compacted_ = compacted_through_;
  manifest_epoch_ = last_epoch();
  return disklog::seal(disklog::SealedKind::manifest, ++manifest_sequence_, disklog::encode(manifest()));
}

void PartitionLog::manifest_not_written() {
  manifest_epoch_ = LeaderEpoch{-1};
  save_manifest();
}

void PartitionLog::manifest_durable() {
  manifest_twins_ = {};
  named_ = true;
}

disklog::FlushedPosition PartitionLog::saved_position() const {
  disklog::FlushedPosition out;
  out.partition = id_;
  out.manifest = bare_ ? 0 : std::max<std::uint64_t>(1, manifest_sequence_);
  out.term = term_;
  out.vote = vote_;
  out.floor = vote_floor_;
  if (segments_.empty()) return out;  // damaged beyond a manifest
  out.committed = committed_;
  for (const auto& marker : epochs_)
    if (marker.epoch > manifest_epoch_) out.markers.push_back(marker);
  const Segment* segment = &segments_.back();
  out.end = written();
  if (!pending_.empty()) segment = segment_at(pending_.front().segment);
  ASSERT(segment != nullptr);  // S6
  out.segment = segment->info.base;
  out.version = segment->info.version;
  out.position = disk_bytes(*segment);
  out.first_append_ms = segment->info.first_append_ms;
  out.last_append_ms = segment->info.last_append_ms;
  return out;
}

// A snapshot counts once it and all that it tells of are durable.
std::vector<Offset> PartitionLog::begin_sync() {
  segments_dirty_ = false;
  if (!pending_.empty()) save_segments();
  std::vector<Offset> out;
  for (const Offset snapshot : snapshots_)
    if (snapshot > durable_snapshot_ && snapshot <= written()) out.push_back(snapshot);
  return out;
}

void PartitionLog::segment_synced(Offset base, std::uint32_t version, std::uint64_t bytes) {
  Segment* const segment = removed_ ? nullptr : find_segment(base);
  if (segment == nullptr || segment->info.version != version) return;
  note_synced(*segment, bytes);
}

void PartitionLog::snapshots_synced(Offset newest, std::uint64_t truncations) {
  if (truncations == truncations_) durable_snapshot_ = std::max(durable_snapshot_, newest);
}

void PartitionLog::snapshot_confirmed(Offset snapshot, std::uint64_t truncations) {
  if (truncations != truncations_) return;
  confirmed_snapshot_ = snapshot;
  durable_compacted_ = sealed_compacted_;
}

// Two snapshots are kept: if one cannot be read, the other and the log after it tell the same. One of them must be of
// what is committed, since a truncation costs the later ones.
std::size_t PartitionLog::prune_snapshots() {
  const std::size_t before = snapshots_.size();
  while (snapshots_.size() > 2 && snapshots_[2] <= confirmed_snapshot_ && snapshots_[1] <= settled()) {
    if (auto removed = context_.disk.remove(snapshot_path(snapshots_[0])); !removed)
      LOG(warning, "{}", removed.error().what);
    snapshots_.erase(snapshots_.begin());
    std::erase_if(horizons_, [&](const auto& horizon) { return horizon.at < snapshots_[0]; });
    horizons_applied_ = horizons_.size();
  }
  return before - snapshots_.size();
}

Status PartitionLog::write_snapshot() {
  if (newest_snapshot() == end_) return Ok{};
  const Buffer bytes =
      disklog::seal(disklog::SealedKind::producers, static_cast<std::uint64_t>(end_.value()), producers_.snapshot());
  auto written = TAKE(disklog::write_file(context_.disk, snapshot_path(end_), bytes));
  context_.disk.close(written);
  snapshots_.push_back(end_);
  bytes_since_snapshot_ = 0;
  save_manifest();
  return Ok{};
}

// The newest snapshot that can be read, and the producers of it; those that cannot are given up.
void PartitionLog::load_snapshot() {
  producers_ = Producers();
  horizons_applied_ = 0;
  for (; !snapshots_.empty(); snapshots_.pop_back()) {
    const Offset newest = snapshots_.back();
    auto sealed = disklog::read_sealed(context_.disk, disklog::SealedKind::producers, snapshot_path(newest));
    if (sealed && sealed->sequence == static_cast<std::uint64_t>(newest.value())) {
      if (auto restored = Producers::restore(sealed->payload)) {
        producers_ = std::move(*restored);
        break;
      }
    }
    LOG(warning, "{}: the producer snapshot at offset {} cannot be read; using an older one", path(), newest.value());
    save_manifest();
  }
  durable_snapshot_ = std::min(durable_snapshot_, newest_snapshot());
  confirmed_snapshot_ = std::min(confirmed_snapshot_, newest_snapshot());
  // Retention took what an older snapshot would need.
  const Offset base = segments_.front().info.base;
  // An observer gets them from its leader before it joins.
  if (newest_snapshot() < base && base > Offset{0} && vote_ != observer)
    damage("no producer snapshot can be read for the beginning of the log");
}

// An index can be rebuilt from its segment, so a failure does not matter, and it leaves the reserve alone.
void PartitionLog::write_index(const Segment& segment) {
  if (!segment.index) return;
  const Buffer bytes = segment.index->encode(segment.info);
  if (!context_.has_room(bytes.size())) return;
  const std::string index_path = path() + "/" + disklog::index_name(segment.info.base, segment.info.version);
  auto written = disklog::write_file(context_.disk, index_path, bytes);
  if (written) context_.disk.close(*written);
}

Status PartitionLog::write_ending() {
  write_index(active());
  save_manifest();  // it tells the size of the active segment, which only a clean start trusts
  return write_snapshot();
}

std::string PartitionLog::segment_path(const disklog::SegmentInfo& info) const {
  return path() + "/" + disklog::segment_name(info.base, info.version);
}
std::string PartitionLog::snapshot_path(Offset at) const { return path() + "/" + disklog::snapshot_name(at); }

}  // namespace edgelog::broker
