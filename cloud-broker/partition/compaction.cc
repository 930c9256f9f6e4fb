// Compaction by key (KIP-58, KIP-354's rules as far as internal topics need them): of closed segments only the latest
// record of a key stays, offsets stay what they are, the last five batches of a producer stay as headers, tombstones
// stay for delete.retention.ms after they were first seen here. New files are written and synced before a change names
// them; old ones go when that change is durable.
#include <algorithm>
#include <map>
#include <string>

#include "cloud-broker/partition/partition_log.h"
#include "common/base/log.h"
#include "common/record/builder.h"
#include "common/record/check.h"

namespace edgelog::broker {
namespace {

constexpr std::size_t key_bytes_max = 128u << 20;  // of the map; what does not fit waits for the next pass
constexpr std::size_t plain_bytes_max = 256u << 20;
constexpr std::size_t write_bytes = 1u << 20;

// Copies what stays of some segments into one new file.
class Rewriter {
 public:
  Rewriter(StoreContext& context, const PartitionLog& log, const LatestOffsets& latest,
           CompactedTransactions& transactions, WallMillis wall, port::FileId to, Offset base)
      : context_(context), log_(log), latest_(latest), transactions_(transactions), wall_(wall), to_(to), index(base) {}

  Status copy(Segment& from, port::FileId file) {
    Status failed = Ok{};
    Buffer batch;
    const disklog::WalkPlan plan{0, from.info.size, from.info.base, from.info.jumps(), 0};
    auto walked =
        disklog::walk(context_.disk, file, plan, [&](const record::BatchHeader& header, std::uint64_t position) {
          batch.resize(header.total_bytes());
          auto got = context_.disk.read(file, position, batch);
          if (disklog::reaches_beyond(header, from.info.end))
            failed = Error{Code::corrupt, log_.segment_path(from.info) + ": offsets beyond the end of the segment"};
          else if (!got)
            failed = std::move(got).error();
          else if (*got != batch.size())
            failed = Error{Code::corrupt, "cut short"};
          else
            failed = take(header, batch);
          return static_cast<bool>(failed);
        });
    if (!walked) return std::move(walked).error();
    if (!failed) return failed;
    if (walked->stop != disklog::WalkStop::end) return Error{Code::corrupt, walked->why};
    return Ok{};
  }
  Status flush() {
    const Bytes bytes = out_;
    if (!bytes.empty()) TRY(context_.disk.write(to_, size - bytes.size(), {&bytes, 1}));
    out_.clear();
    return Ok{};
  }

 private:
  StoreContext& context_;
  const PartitionLog& log_;
  const LatestOffsets& latest_;
  CompactedTransactions& transactions_;
  WallMillis wall_;
  port::FileId to_;
  record::BatchBuilder builder_;
  record::Compressor compressor_;
  Buffer out_;

 public:
  disklog::SegmentIndex index;
  std::uint64_t size = 0;

 private:
  bool stays(const record::RecordView& record, Offset at, bool past_horizon) const {
    if (!record.key) return true;
    const auto found = latest_.find(as_text(*record.key));
    if (found != latest_.end() && found->second > at) return false;
    return record.value || !past_horizon;
  }

  Status take(const record::BatchHeader& header, const Buffer& batch) {
    if (header.control()) return take_marker(header, batch);
    if (header.count > 0) transactions_.saw_records(header);
    if (header.count == 0 || transactions_.aborted(header)) return keep_if_needed(header, batch);
    auto reader = record::open_records(batch, header, context_.scratch, plain_bytes_max);
    if (!reader) return put(batch);  // a client's own nonsense stays what it is
    const bool has_horizon = header.has(record::attribute::delete_horizon);
    // Not before all below was compacted with it: an older value there would come back. Nor before all replicas have
    // it: one that was away would keep the older value.
    const bool past = has_horizon && header.base_timestamp <= wall_.value() &&
                      header.base_offset < log_.compacted_through() && header.next_offset() <= log_.kept_by_all();
    std::int32_t kept = 0;
    bool tombstones = false;
    record::RecordReader counting = *reader;
    record::RecordView view;
    while (counting.next(view)) {
      if (!stays(view, header.base_offset + view.offset_delta, past)) continue;
      ++kept;
      tombstones |= view.key && !view.value;
    }
    if (!counting.ok()) return put(batch);
    if (kept == header.count && (!tombstones || has_horizon)) return put(batch);
    if (kept == 0) return keep_if_needed(header, batch);
    return rewrite(header, *reader, past, tombstones);
  }

  // S10. A marker outlives its transaction's records by delete.retention.ms, for consumers that have read those.
  Status take_marker(const record::BatchHeader& header, const Buffer& batch) {
    if (transactions_.ends_records(header)) return put(batch);
    if (header.has(record::attribute::delete_horizon))
      return header.base_timestamp <= wall_.value() && log_.may_drop_marker(header) ? Ok{} : put(batch);
    record::RecordView marker;
    if (!record::RecordReader(Bytes(batch).subspan(record::header_bytes), header.count).next(marker)) return put(batch);
    auto how = as_before(header);
    how.control = true;
    how.delete_horizon_ms = delete_horizon();
    builder_.reset(how.delete_horizon_ms);
    builder_.append_record(marker, header.max_timestamp);
    return put(builder_.finish(how, compressor_));
  }

  std::int64_t delete_horizon() const {
    return wall_.value() + std::min(log_.settings().delete_retention_ms, INT64_MAX - wall_.value());
  }

  // Without records a batch stays only to remember its producer, or where an epoch ends: copies of the log must reach
  // the offsets of its markers.
  Status keep_if_needed(const record::BatchHeader& header, const Buffer& batch) {
    const Producers& producers = log_.producers();
    const bool forgotten =
        !producers.recalls(header.producer_id, header.last_offset()) &&
        producers.last_offset(header.producer_id) < log_.settled();  // and no power cut brings it back
    if ((header.producer_id == no_producer || forgotten) && !log_.may_end_epoch(header.next_offset())) return Ok{};
    if (header.count == 0) return put(batch);
    builder_.reset(header.base_timestamp);
    Buffer empty;
    auto how = as_before(header);
    how.codec = record::Codec::none;
    builder_.finish(how, compressor_, empty);
    return put(empty);
  }

  Status rewrite(const record::BatchHeader& header, record::RecordReader reader, bool past, bool tombstones) {
    auto how = as_before(header);
    const bool append_time = header.has(record::attribute::log_append_time);
    const std::int64_t horizon =
        header.has(record::attribute::delete_horizon) ? header.base_timestamp : delete_horizon();
    if (tombstones) {
      how.delete_horizon_ms = horizon;
      builder_.reset(horizon);
    } else {
      builder_.reset();
    }
    record::RecordView view;
    while (reader.next(view)) {
      if (!stays(view, header.base_offset + view.offset_delta, past)) continue;
      builder_.append_record(view, append_time ? header.max_timestamp : header.base_timestamp + view.timestamp_delta);
    }
    Buffer made;
    builder_.finish(how, compressor_, made);
    if (append_time) record::stamp_append_time(made, header.max_timestamp);
    return put(made);
  }

  static record::BatchBuilder::Finish as_before(const record::BatchHeader& header) {
    record::BatchBuilder::Finish how;
    how.codec = header.codec().value_or(record::Codec::none);
    how.producer_id = header.producer_id;
    how.producer_epoch = header.producer_epoch;
    how.base_sequence = header.base_sequence;
    how.transactional = header.transactional();
    how.base_offset = header.base_offset;
    how.leader_epoch = header.leader_epoch;
    how.last_offset_delta = header.last_offset_delta;
    how.max_timestamp = header.max_timestamp;
    return how;
  }

  Status put(const Buffer& batch) {
    index.add(*record::parse_header(batch), size);
    append(out_, batch);
    size += batch.size();
    return out_.size() >= write_bytes ? flush() : Status{Ok{}};
  }
};

}  // namespace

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
    if (info.end > decided || (lag_ms > 0 && wall.value() - info.last_append_ms < lag_ms)) break;
    end = info.end;
  }
  return end;
}

// The latest offset of every key in the uncompacted segments below `end`. Returns the offset up to which that holds.
Result<Offset> PartitionLog::collect_keys(Offset end, const CompactedTransactions& transactions,
                                          LatestOffsets& latest) {
  const Offset from = compacted_through_;
  Offset through = from;
  std::size_t bytes = 0;
  Buffer batch;
  for (std::size_t i = 0; i + 1 < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    if (segment.info.end <= from) continue;
    if (segment.info.end > end || bytes > key_bytes_max) break;
    auto file = this->file(segment);
    if (!file) return std::move(file).error();
    const disklog::WalkPlan plan{0, segment.info.size, segment.info.base, segment.info.jumps(), 0};
    Status failed = Ok{};
    auto walked =
        disklog::walk(context_.disk, *file, plan, [&](const record::BatchHeader& header, std::uint64_t position) {
          if (header.control() || transactions.aborted(header)) return true;
          batch.resize(header.total_bytes());
          auto got = context_.disk.read(*file, position, batch);
          if (!got) {
            failed = std::move(got).error();
            return false;
          }
          auto reader = record::open_records(batch, header, context_.scratch, plain_bytes_max);
          if (!reader) return true;
          record::RecordView view;
          while (reader->next(view)) {
            if (!view.key) continue;
            const auto [at, fresh] =
                latest.insert_or_assign(std::string(as_text(*view.key)), header.base_offset + view.offset_delta);
            if (fresh) bytes += at->first.size() + 64;
          }
          return true;
        });
    if (!walked) return std::move(walked).error();
    if (!failed) return std::move(failed).error();
    if (walked->stop != disklog::WalkStop::end)
      return Error{Code::corrupt, segment_path(segment.info) + ": " + walked->why};
    through = segment.info.end;
  }
  return through;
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

Status PartitionLog::compact(WallMillis wall) {
  if (!why_damaged_.empty() || !settings_.cleanup_compact || compacting_ > 0) return Ok{};
  const Offset end = compactable_end(wall);
  if (!worth_compacting(end, wall)) return Ok{};
  CompactedTransactions transactions(aborted(Offset{0}, end));
  LatestOffsets latest;
  auto through = collect_keys(end, transactions, latest);
  if (!through) return broken(through.error());
  std::vector<std::pair<Offset, Offset>> groups;  // [base, end) of neighbours that fit into one segment
  std::uint64_t size = 0;
  for (std::size_t i = 0; i + 1 < segments_.size() && segments_[i].info.end <= *through; ++i) {
    const auto& info = segments_[i].info;
    const bool joins = !groups.empty() && size + info.size <= static_cast<std::uint64_t>(settings_.segment_bytes) &&
                       info.end - groups.back().first <= INT32_MAX;
    if (joins)
      groups.back().second = info.end;
    else
      groups.emplace_back(info.base, info.end);
    size = joins ? size + info.size : info.size;
  }
  pass_ = {*through, kept_by_all()};
  for (const auto& [base, end_offset] : groups) {
    if (auto rewritten = rewrite_group(base, end_offset, wall, latest, transactions); !rewritten)
      return broken(rewritten.error());
  }
  pass_.begun = true;
  end_pass();
  return Ok{};
}

// Only where every file was swapped is all below compacted with what the pass saw: one that was not may hold older
// values of the others' keys, which would come back once their tombstones go.
void PartitionLog::end_pass() {
  if (compacting_ > 0 || !pass_.begun || !pass_.whole) return;
  compacted_through_ = std::max(compacted_through_, pass_.through);
  save_manifest();
}

Status PartitionLog::rewrite_group(Offset base, Offset group_end, WallMillis wall, const LatestOffsets& latest,
                                   CompactedTransactions& transactions) {
  std::uint64_t input = 0;
  for (const auto& segment : segments_)
    if (segment.info.base >= base && segment.info.end <= group_end) input += segment.info.size;
  if (!context_.has_room(input)) return context_.no_room("compaction", input);
  Segment made;
  made.info.base = base;
  made.info.end = group_end;
  made.info.version = next_version_++;
  made.info.compacted = made.named = true;
  made.key = context_.files.new_key();
  const std::string new_path = segment_path(made.info);
  auto to = context_.disk.open(new_path, port::OpenMode::fresh);
  if (!to) return std::move(to).error();
  Rewriter rewriter(context_, *this, latest, transactions, wall, *to, base);
  Status copied = Ok{};
  std::vector<std::uint32_t> versions;
  for (auto& segment : segments_) {
    // By its base: the active segment may be empty, and then ends where the group does.
    if (segment.info.base < base || segment.info.base >= group_end || !copied) continue;
    versions.push_back(segment.info.version);
    auto from = context_.disk.open(segment_path(segment.info), port::OpenMode::existing);
    if (!from) {
      copied = std::move(from).error();
      break;
    }
    copied = rewriter.copy(segment, *from);
    context_.disk.close(*from);
    made.info.last_append_ms = std::max(made.info.last_append_ms, segment.info.last_append_ms);
    if (made.info.first_append_ms < 0) made.info.first_append_ms = segment.info.first_append_ms;
  }
  if (copied) copied = rewriter.flush();
  if (!copied) {
    context_.disk.close(*to);
    if (auto gone = context_.disk.remove(new_path); !gone) LOG(warning, "{}", gone.error().what);
    return copied;
  }
  made.info.size = made.synced = made.reserved = rewriter.size;
  made.info.max_timestamp = rewriter.index.max_timestamp();
  ++compacting_;
  // No journal has what only this file holds: its directory's own name must be there too.
  std::vector<std::string> directories{path()};
  if (!named_) directories.emplace_back(disklog::partitions_directory);
  context_.disk.sync({*to}, std::move(directories), port::Urgency::background,
                     [this, alive = std::weak_ptr<bool>(alive_), made_info = made.info, versions](Status status) {
                       if (!alive.lock()) return;
                       --compacting_;
                       const bool gone = !status && status.error().code == Code::not_found && removed_;
                       if (!status && !gone) return context_.fail(std::move(status).error());
                       named_ = true;
                       swap_in(made_info, versions);
                       end_pass();
                     });
  context_.disk.close(*to);
  return Ok{};
}

// The new file is durable. It takes the place of the old ones unless they changed meanwhile, or somebody copies the log
// again and may have read a value whose tombstone is gone from it.
void PartitionLog::swap_in(const disklog::SegmentInfo& info, const std::vector<std::uint32_t>& versions) {
  const auto first =
      std::find_if(segments_.begin(), segments_.end(), [&](const Segment& s) { return s.info.base == info.base; });
  std::size_t count = 0;
  for (auto at = first; at != segments_.end() && at->info.base < info.end; ++at, ++count) {
    if (count >= versions.size() || at->info.version != versions[count]) break;
  }
  const bool same = !removed_ && pass_.kept_by_all <= kept_by_all() && count == versions.size() &&
                    first != segments_.end() && std::next(first, static_cast<std::ptrdiff_t>(count)) != segments_.end();
  if (!same || !why_damaged_.empty()) {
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
  Segment made;
  made.info = info;
  made.key = context_.files.new_key();
  made.synced = made.reserved = info.size;
  made.named = true;
  *first = std::move(made);
  segments_.erase(std::next(first), std::next(first, static_cast<std::ptrdiff_t>(count)));
  save_manifest();
  context_.metrics.compactions.add();
  change(disklog::Replaced{info.base, info.end, info.version, info.size});
}

Status PartitionLog::broken(const Error& error) {
  if (error.code == Code::io) return error;
  failed(error);
  return Ok{};
}

}  // namespace edgelog::broker
