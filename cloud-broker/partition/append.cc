// The end of a partition: append, roll, and the bookkeeping of what stands in the log.
#include <algorithm>
#include <cstdlib>

#include "cloud-broker/log/sealed.h"
#include "cloud-broker/partition/partition_log.h"
#include "cloud-broker/partition/segment_limits.h"
#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/record/check.h"

namespace edgelog::broker {
namespace {

constexpr std::int16_t corrupt_message = 2, not_leader = 6, request_timed_out = 7, message_too_large = 10,
                       record_list_too_large = 18, storage_error = 56;
constexpr std::uint64_t reserve_min = 64 << 10, reserve_max = 4 << 20;
constexpr std::uint64_t unread_cached_bytes = 32 << 20;  // for a first consumer, and for followers
constexpr std::uint64_t crowding_bytes_min = 8 << 20;    // a smaller segment can be rewritten within the reserve
constexpr std::size_t piece_bytes = 1 << 20;
constexpr std::int64_t mark_interval_ms = 20'000, durable_mark_interval_ms = 3'600'000;

}  // namespace

AppendResult PartitionLog::append(MutableBytes batch, Appender appender, WallMillis wall) {
  if (!why_damaged_.empty()) return {.error = storage_error};
  if (truncating()) return {.error = not_leader};
  const auto header = record::parse_header(batch);
  if (!header || header->total_bytes() != batch.size() || header->last_offset_delta < 0)
    return {.error = corrupt_message};
  if (appender == Appender::client && batch.size() > static_cast<std::size_t>(settings_.max_message_bytes))
    return {.error = message_too_large};
  if (batch.size() > static_cast<std::size_t>(settings_.segment_bytes) && !header->control())
    return {.error = record_list_too_large};
  if (header->producer_id != no_producer) {
    const ProducerVerdict verdict = check_producer(*header, batch);
    if (verdict.error != 0) return {.error = verdict.error};
    if (verdict.duplicate) {
      context_.metrics.duplicates.add();
      return {0, verdict.base, log_start_, verdict.last + 1, true};
    }
  }
  if (context_.pending_bytes + batch.size() > context_.config.pending_bytes_max) return {.error = request_timed_out};
  // Never back: time marks and segments are in the order of appending.
  const std::int64_t append_ms = std::max(wall.value(), active().info.last_append_ms);
  if (const std::int16_t error = make_room(*header, end_, append_ms); error != 0) return {.error = error};
  record::BatchHeader stamped = *header;
  stamped.base_offset = end_;
  stamped.leader_epoch = last_epoch();
  record::stamp(batch, stamped.base_offset, stamped.leader_epoch);
  take(batch, stamped, append_ms);
  return {0, stamped.base_offset, log_start_, end_, false};
}

// A replica's log is the leader's, byte for byte: nothing is decided here, only checked.
std::int16_t PartitionLog::append_replicated(Bytes batches, std::int64_t append_ms) {
  if (!why_damaged_.empty()) return storage_error;
  if (truncating()) return request_timed_out;
  append_ms = std::max(append_ms, active().info.last_append_ms);
  while (!batches.empty()) {
    const auto batch = record::next_batch(batches);
    const auto header = batch ? record::parse_header(*batch) : std::nullopt;
    const bool follows = header && header->last_offset_delta >= 0 && header->base_offset >= end_ &&
                         header->leader_epoch == last_epoch() && record::compute_crc(*batch) == header->crc;
    if (!follows) return corrupt_message;
    if (const std::int16_t error = make_room(*header, header->base_offset, append_ms); error != 0) return error;
    if (header->base_offset > end_ && !active().info.holes) {
      active().info.holes = true;
      save_manifest();
      change(disklog::Holes{active().info.base});
    }
    take(*batch, *header, append_ms);
  }
  return 0;
}

bool PartitionLog::must_roll(std::uint64_t bytes, Offset last, std::int64_t append_ms) {
  const auto& info = active().info;
  if (info.size == 0) return false;
  // Only whole segments can be deleted without any space, so none may hold much of its partition's share of the disk.
  // The last condition bounds their number where one partition takes the share of many.
  const auto free = static_cast<std::uint64_t>(context_.metrics.free_bytes.value());
  const auto partitions = static_cast<std::uint64_t>(context_.metrics.partitions.value());
  const bool crowds_disk = settings_.derives_segment_bytes && settings_.cleanup_delete &&
                           info.size + bytes > crowding_bytes_min && info.size * 8 * partitions > free &&
                           info.size * 16 > size_bytes();
  return crowds_disk || info.size + bytes > segment_bytes_limit(settings_) || last - info.base > INT32_MAX ||
         append_ms - info.first_append_ms >= settings_.segment_ms ||
         !same_period(settings_, id_, info.first_append_ms, append_ms) ||
         compaction_overdue(info, WallMillis{append_ms});
}

std::int16_t PartitionLog::make_room(const record::BatchHeader& header, Offset at, std::int64_t append_ms) {
  if (auto noted = require_features(header); !noted) return append_failed(noted.error());
  const std::uint64_t bytes = header.total_bytes();
  const Purpose purpose = purpose_of(header);
  if (must_roll(bytes, at, append_ms) && (purpose == Purpose::data || context_.has_room(reserve_min))) {
    if (auto rolled = roll(append_ms); !rolled) return append_failed(rolled.error());
    if (settings_.derives_segment_bytes && settings_.retention_bytes >= 0) context_.retain_soon.insert(id_);
  }
  if (auto made = make_files(); !made) return append_failed(made.error());
  Segment& to = active();
  // The segment may have its space already, but the journal's copy would take the reserve.
  if (context_.full && purpose == Purpose::data && !context_.has_room(bytes))
    return failed(context_.no_room("append", bytes));
  if (to.info.size + bytes <= to.reserved) return 0;
  // Ahead of the need, in proportion to what the segment holds: many small partitions must not fill the disk.
  const std::uint64_t ahead = std::clamp<std::uint64_t>(to.info.size / 4, reserve_min, reserve_max);
  const std::uint64_t most = std::max(segment_bytes_limit(settings_), to.info.size + bytes);
  for (const std::uint64_t extra : {ahead, std::uint64_t{0}}) {
    const std::uint64_t until = std::min(to.info.size + bytes + extra, most);
    if (!context_.has_room(until - to.reserved, extra == 0 ? purpose : Purpose::data)) continue;
    auto opened = file(to);
    if (!opened) return append_failed(opened.error());
    const auto reserved = context_.disk.reserve(*opened, to.reserved, until - to.reserved);
    if (reserved) {
      to.reserved = until;
      if (context_.full || extra == 0) context_.watch_space();
      return 0;
    }
    if (reserved.error().code != Code::full) return append_failed(reserved.error());
  }
  return failed(context_.no_room("append", to.info.size + bytes - std::min(to.reserved, to.info.size + bytes)));
}

// A broker that cannot write its files must not keep partitions that others could lead.
std::int16_t PartitionLog::append_failed(const Error& error) {
  if (error.code == Code::io && has_other_replicas()) context_.fail(error);
  return failed(error);
}

// A bad sector or a lost file is damage where another replica can repair it. An only replica retries: it may pass.
Error PartitionLog::unreadable(Error error) const {
  if ((error.code == Code::io || error.code == Code::not_found) && has_other_replicas()) error.code = Code::corrupt;
  return error;
}

std::int16_t PartitionLog::failed(const Error& error) {
  if (error.code == Code::full) {
    if (!context_.full) LOG(warning, "{}: refusing writes until there is room: {}", path(), error.what);
    context_.metrics.refused_full.add();
    context_.set_full(true);
  } else if (error.code == Code::corrupt) {
    damage(error.what);
  } else {
    LOG(error, "{}: {}", path(), error.what);
  }
  return storage_error;
}

void PartitionLog::take(Bytes batch, const record::BatchHeader& header, std::int64_t append_ms) {
  Segment& to = active();
  if (pending_.empty()) context_.dirty.push_back(this);
  if (pending_.empty() || pending_.back().segment != to.info.base)
    pending_.push_back({to.info.base, to.info.size, {}, 0, 0, end_, end_, ++context_.appends});
  keep(pending_.back(), batch);
  pending_.back().end = header.next_offset();
  pending_bytes_ += batch.size();
  context_.pending_bytes += batch.size();
  context_.metrics.appended_bytes.add(batch.size());
  context_.metrics.appended_batches.add();
  if (to.info.first_append_ms < 0) to.info.first_append_ms = append_ms;
  mark_time(std::exchange(to.info.last_append_ms, append_ms), append_ms);
  note_batch(to, header, to.info.size);
  apply_producer(header, batch);
  save_segments();
  touched_ = true;
}

// A piece that is full stays where it is: growing would copy it.
void PartitionLog::keep(PendingChunk& chunk, Bytes batch) {
  auto& pieces = chunk.pieces;
  if (pieces.empty() || pieces.back().capacity() - pieces.back().size() < batch.size())
    pieces.push_back(context_.buffers.take(std::max(batch.size(), std::min<std::size_t>(chunk.bytes, piece_bytes))));
  edgelog::append(pieces.back(), batch);
  chunk.bytes += batch.size();
}

// A mark says that everything below it was appended by its time. One mark an hour is made durable. The others cost no
// write and reach the disk with the next manifest, so a crash can make old records look up to an hour younger.
void PartitionLog::mark_time(std::int64_t previous_ms, std::int64_t append_ms) {
  const bool first = marks_.empty();
  if (!first && append_ms - marks_.back().ms < mark_interval_ms) return;
  if (!first && durable_mark_ms_ < 0) durable_mark_ms_ = marks_.back().ms;
  const std::int64_t ms = first || previous_ms < marks_.back().ms ? append_ms : previous_ms;
  marks_.push_back({end_, ms});
  if (!first && std::abs(append_ms - durable_mark_ms_) < durable_mark_interval_ms) return;
  durable_mark_ms_ = append_ms;
  save_manifest();
  change(disklog::Mark{end_, ms});
}

void PartitionLog::note_batch(Segment& segment, const record::BatchHeader& header, std::uint64_t position) {
  if (epochs_.empty() || epochs_.back().epoch < header.leader_epoch)
    epochs_.push_back({header.leader_epoch, header.base_offset});
  if (segment.index) segment.index->add(header, position);
  segment.info.max_timestamp = std::max(segment.info.max_timestamp, header.max_timestamp);
  bytes_since_snapshot_ += header.total_bytes();
  segment.info.size = position + header.total_bytes();
  segment.info.end = header.next_offset();
  end_ = header.next_offset();
}

Result<port::FileId> PartitionLog::file(const Segment& segment, port::OpenMode mode) {
  return context_.files.get(segment.key, mode, [&] { return segment_path(segment.info); });
}

Status PartitionLog::add_segment(Offset base, std::uint32_t version) {
  Segment made;
  made.info.base = made.info.end = base;
  made.info.version = version;
  made.key = context_.files.new_key();
  made.index = std::make_unique<disklog::SegmentIndex>(base);
  if (auto opened = file(made, port::OpenMode::fresh); !opened) return std::move(opened).error();
  segments_.push_back(std::move(made));
  return Ok{};
}

// Begins a new active segment. The closed one's index and a snapshot of the producers are written beside it; none
// of that needs to be durable before the next checkpoint.
Status PartitionLog::roll(std::int64_t append_ms, Purpose purpose) {
  ASSERT(active().info.end == end_ && active().info.size > 0);  // S4
  const std::uint64_t needed = purpose == Purpose::data ? reserve_min : 0;
  if (!context_.has_room(needed, purpose)) return context_.no_room("new segment", needed);
  // Not for every small segment where there are many producers: a snapshot should cost less than the data.
  if (bytes_since_snapshot_ >= producers_.size() * 32) TRY(write_snapshot());
  write_index(active());
  const disklog::SegmentInfo was = active().info;
  // After a truncation, files of that name may have held other batches, which a power cut can bring back.
  const std::uint32_t version = was.version == 0 ? 0 : next_version_++;
  TRY(add_segment(end_, version));
  active().info.first_append_ms = -1;
  active().info.last_append_ms = append_ms;
  save_manifest();
  save_segments();
  change(disklog::Rolled{end_, version, was.size, was.last_append_ms});
  return Ok{};
}

const Segment* PartitionLog::segment_at(Offset base) const {
  const auto it = std::lower_bound(segments_.begin(), segments_.end(), base,
                                   [](const Segment& segment, Offset offset) { return segment.info.base < offset; });
  return it != segments_.end() && it->info.base == base ? &*it : nullptr;
}

Segment* PartitionLog::find_segment(Offset base) { return const_cast<Segment*>(segment_at(base)); }

void PartitionLog::damage(std::string why) {
  if (!why_damaged_.empty()) return;
  LOG(error, "{}: damaged and no longer served: {}", path(), why);
  why_damaged_ = std::move(why);
  save_manifest();
  context_.metrics.damaged_partitions.set(context_.metrics.damaged_partitions.value() + 1);
}

std::uint64_t PartitionLog::disk_bytes(const Segment& segment) const {
  for (const auto& chunk : pending_) {
    if (chunk.segment == segment.info.base) return chunk.position;
  }
  return segment.info.size;
}

std::uint64_t PartitionLog::size_bytes() const {
  std::uint64_t sum = 0;
  for (const auto& segment : segments_) sum += segment.info.size;
  return sum;
}

Status PartitionLog::write_pending(std::size_t chunks, std::uint64_t bytes_max) {
  for (std::size_t n = 0; n < chunks; ++n) {
    PendingChunk& chunk = pending_[n];
    std::vector<Bytes> pieces;
    std::uint64_t skip = chunk.written, bytes = 0;
    for (const Buffer& piece : chunk.pieces) {
      if (skip < piece.size() && bytes < bytes_max) {
        pieces.push_back(Bytes(piece).subspan(skip, std::min(piece.size() - skip, bytes_max - bytes)));
        bytes += pieces.back().size();
      }
      skip -= std::min<std::uint64_t>(skip, piece.size());
    }
    if (pieces.empty()) continue;
    auto opened = file(*segment_at(chunk.segment));
    if (!opened) return std::move(opened).error();
    TRY(context_.disk.write(*opened, chunk.position + chunk.written, pieces));
    chunk.written += bytes;
  }
  return Ok{};
}

void PartitionLog::handed_over(std::size_t chunks) {
  const auto through = pending_.begin() + static_cast<std::ptrdiff_t>(chunks);
  for (auto chunk = pending_.begin(); chunk != through; ++chunk) {
    pending_bytes_ -= chunk->bytes;
    context_.pending_bytes -= chunk->bytes;
    if (leading_) {
      keep_recent(*chunk);
    } else {
      for (Buffer& piece : chunk->pieces) context_.buffers.give(std::move(piece));
    }
  }
  pending_.erase(pending_.begin(), through);
}

void PartitionLog::keep_recent(PendingChunk& chunk) {
  for (std::size_t i = 0; i < chunk.pieces.size(); ++i) {
    const auto after = i + 1 < chunk.pieces.size() ? record::parse_header(chunk.pieces[i + 1]) : std::nullopt;
    recent_.keep(std::move(chunk.pieces[i]), after ? after->base_offset : chunk.end);
  }
}

void PartitionLog::flushed_to(Offset end, std::span<const DirectBytes> direct) {
  ASSERT(end > flushed_ && end <= end_);  // S1
  flushed_ = end;
  for (const auto& [base, bytes] : direct) {
    if (Segment* const segment = find_segment(base)) note_synced(*segment, bytes);
  }
}

// Pages that nobody reads would crowd others out of the cache, and the kernel hands out pages that were just freed at a
// fraction of the cost of untouched ones. Only leaders serve reads, but compaction reads on every replica.
void PartitionLog::note_synced(Segment& segment, std::uint64_t bytes) {
  segment.synced = std::max(segment.synced, bytes);
  segment.named = named_ = true;
  if ((leading_ && consumed_) || settings_.cleanup_compact) return;
  const std::uint64_t kept = leading_ ? unread_cached_bytes : 0;
  if (segment.synced < kept + context_.config.direct_bytes) return;
  if (const auto opened = file(segment)) context_.disk.evict(*opened, segment.synced - kept);
}

void PartitionLog::begin_log(Offset base) {
  Segment first;
  first.info.base = first.info.end = base;
  first.key = context_.files.new_key();
  first.index = std::make_unique<disklog::SegmentIndex>(base);
  segments_.push_back(std::move(first));
}

void PartitionLog::create(const TopicSettings& settings) {
  settings_ = settings;
  configured_ = true;
  bare_ = true;
  begin_log(Offset{0});
  change(disklog::Created{Offset{0}});
}

Status PartitionLog::make_files() {
  if (!bare_) return Ok{};
  TRY(context_.disk.make_directory(path()));
  if (auto opened = file(active(), port::OpenMode::fresh); !opened) return std::move(opened).error();
  bare_ = false;
  save_manifest();
  save_segments();
  return Ok{};
}

void PartitionLog::remove() {
  removed_ = true;
  context_.pending_bytes -= std::exchange(pending_bytes_, 0);
  pending_.clear();
  recent_.clear();
  std::erase(context_.dirty, this);
  context_.unsaved.erase(id_);
  for (auto& segment : segments_) context_.files.close(segment.key);
  context_.doomed.push_back(path() + "/");
  change(disklog::Removed{});
}

std::function<bool()> PartitionLog::removal() const {
  return [this, alive = std::weak_ptr<bool>(alive_)] { return alive.expired() || removed_; };
}

}  // namespace edgelog::broker
