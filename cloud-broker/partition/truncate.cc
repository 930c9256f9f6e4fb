// Truncation: a follower whose log differs from its leader's cuts its end off. First the change is written down, then
// it takes effect. The segment that holds the new end is closed there and a new one begins, in a file of a new name. So
// no byte that was cut off is ever taken for a record again, whatever a power cut leaves of the files.
#include <algorithm>

#include "cloud-broker/partition/partition_log.h"
#include "common/base/assert.h"
#include "common/base/log.h"

namespace edgelog::broker {

// `to.end` becomes the beginning of the batch that holds it.
Result<disklog::Truncated> PartitionLog::plan_truncation(LogPosition to) {
  ASSERT(quiet() && !truncating());
  const Error refused{Code::invalid, "refusing to truncate committed records"};  // S7
  if (to.end < committed_ || to.end < local_start()) return refused;
  TRY(make_files());
  disklog::Truncated out;
  out.epoch = to.epoch;
  out.to = std::min(to.end, end_);
  // What later epochs wrote here is not the leader's, though its own epoch may reach further.
  const auto later =
      std::find_if(epochs_.begin(), epochs_.end(), [&](const auto& each) { return each.epoch > to.epoch; });
  if (later != epochs_.end()) out.to = std::min(out.to, later->start);
  out.version = next_version_++;
  for (Segment& segment : segments_) {
    if (segment.info.base >= out.to) break;
    out.closed = segment.info.base;
    out.closed_bytes = segment.info.size;
    out.closed_max_timestamp = segment.info.max_timestamp;
    if (segment.info.end <= out.to) continue;
    auto opened = TAKE(file(segment));
    out.closed_bytes = 0;
    out.closed_max_timestamp = -1;
    const disklog::WalkPlan plan{0, segment.info.size, segment.info.base, segment.info.jumps(), segment.info.size};
    auto walked =
        disklog::walk(context_.disk, opened, plan, [&](const record::BatchHeader& header, std::uint64_t position) {
          if (header.next_offset() > out.to) {
            if (header.base_offset < out.to) out.to = header.base_offset;
            return false;
          }
          out.closed_bytes = position + header.total_bytes();
          out.closed_max_timestamp = std::max(out.closed_max_timestamp, header.max_timestamp);
          return true;
        });
    if (!walked) return unreadable(walked.error());
    if (walked->stop == disklog::WalkStop::bad)
      return Error{Code::corrupt, segment_path(segment.info) + ": " + walked->why};
  }
  if (out.to < committed_) return refused;
  // Nothing of the closed segment is left: the one before it ends there already.
  if (out.closed == out.to) out.closed = Offset{-1};
  // Made now: when the change is durable, nothing may stand in its way.
  disklog::SegmentInfo made;
  made.base = out.to;
  made.version = out.version;
  auto fresh = context_.disk.open(segment_path(made), port::OpenMode::fresh);
  if (!fresh) return std::move(fresh).error();
  context_.disk.close(*fresh);
  change(out);
  truncation_ = context_.last_change;
  return out;
}

// Also what recovery does with the change.
void PartitionLog::forget_after(const disklog::Truncated& cut) {
  while (!segments_.empty() && segments_.back().info.base >= cut.to) {
    context_.files.close(segments_.back().key);
    segments_.pop_back();
  }
  if (!segments_.empty() && segments_.back().info.base == cut.closed) {
    Segment& closed = segments_.back();
    closed.info.end = cut.to;
    closed.info.size = cut.closed_bytes;
    closed.info.max_timestamp = cut.closed_max_timestamp;
    closed.reserved = std::min(closed.reserved, closed.info.size);
    closed.synced = std::min(closed.synced, closed.info.size);
    closed.index.reset();
  }
  Segment made;
  made.info.base = made.info.end = cut.to;
  made.info.version = cut.version;
  made.info.last_append_ms = segments_.empty() ? -1 : segments_.back().info.last_append_ms;
  made.key = context_.files.new_key();
  segments_.push_back(std::move(made));
  next_version_ = std::max(next_version_, cut.version + 1);

  std::erase_if(epochs_, [&](const auto& each) { return each.epoch > cut.epoch || each.start > cut.to; });
  std::erase_if(marks_, [&](const auto& each) { return each.offset >= cut.to; });
  // A leader's decision of a later epoch goes with it, and a snapshot that it is in.
  Offset snapshots_to = cut.to;
  std::erase_if(horizons_, [&](const auto& each) {
    const bool later = each.at > cut.to || each.epoch > cut.epoch;
    if (later && each.at <= snapshots_to) snapshots_to = each.at + -1;
    return later;
  });
  std::erase_if(snapshots_, [&](Offset each) { return each > snapshots_to; });
  save_manifest();
  save_segments();
}

Status PartitionLog::truncate(const disklog::Truncated& cut) {
  ASSERT(truncating() && quiet());
  truncation_ = 0;
  ++truncations_;
  LOG(info, "{}: truncating from offset {} to {}, where the leader's log differs", path(), end_.value(),
      cut.to.value());
  std::vector<std::string> gone;
  for (const Segment& segment : segments_) {
    if (segment.info.base < cut.to) continue;
    gone.push_back(segment_path(segment.info));
    gone.push_back(path() + "/" + disklog::index_name(segment.info.base, segment.info.version));
  }
  const std::vector<Offset> had = snapshots_;
  forget_after(cut);
  for (const Offset snapshot : had)
    if (snapshot > newest_snapshot()) gone.push_back(snapshot_path(snapshot));
  // At once: files of these names may soon be made again.
  for (const std::string& name : gone) TRY(context_.disk.remove(name));
  if (segments_.size() > 1) {  // what was cut off need not take up space
    const Segment& closed = segments_[segments_.size() - 2];
    auto opened = TAKE(file(closed));
    TRY(context_.disk.truncate(opened, closed.info.size));
  }
  active().index = std::make_unique<disklog::SegmentIndex>(cut.to);
  end_ = flushed_ = cut.to;
  flushed_epoch_ = std::min(flushed_epoch_, last_epoch());
  for (auto& hint : hints_) hint = {};
  recent_.clear();
  touched_ = true;
  return rebuild_producers();
}

Status PartitionLog::rebuild_producers() {
  load_snapshot();
  const Offset from = std::max(newest_snapshot(), segments_.front().info.base);
  for (Segment& segment : segments_) {
    if (segment.info.end <= from || !why_damaged_.empty()) continue;
    auto opened = TAKE(file(segment));
    const disklog::WalkPlan plan{0, segment.info.size, segment.info.base, segment.info.jumps(), segment.info.size};
    auto walked = disklog::walk(context_.disk, opened, plan,
                                [&](const record::BatchHeader& header, std::uint64_t, Bytes control) {
                                  if (header.base_offset < from) return true;
                                  apply_horizons(header.base_offset);
                                  apply_producer(header, control);
                                  return true;
                                });
    if (!walked) return std::move(walked).error();
    if (walked->stop == disklog::WalkStop::bad) damage(segment_path(segment.info) + ": " + walked->why);
  }
  apply_horizons(end_);
  return Ok{};
}

}  // namespace edgelog::broker
