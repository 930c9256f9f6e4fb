#include "cloud-broker/partition/rewriter.h"

#include <algorithm>

namespace edgelog::broker {

namespace {

record::BatchBuilder::Finish as_before(const record::BatchHeader& header) {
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

}  // namespace

bool Rewriter::stays(const record::RecordView& record, Offset at, bool past_horizon) const {
  if (!record.key) return true;
  const auto found = latest_.find(as_text(*record.key));
  if (found != latest_.end() && found->second > at) return false;
  return record.value || !past_horizon;
}

void Rewriter::take(const record::BatchHeader& header, Bytes batch, WallMillis wall) {
  wall_ = wall;
  if (header.control()) return take_marker(header, batch);
  if (header.count > 0) transactions_.saw_records(header);
  if (header.count == 0 || transactions_.aborted(header)) return keep_if_needed(header, batch);
  auto reader = record::open_records(batch, header, context_.scratch, compacted_plain_bytes_max);
  if (!reader) return put(batch);  // a client's own nonsense stays what it is
  const bool has_horizon = header.has(record::attribute::delete_horizon);
  // Not before all below was compacted with it: an older value there would come back. Nor before all replicas have
  // it: one that was away would keep the older value.
  const bool past = has_horizon && horizon_passed(header) && header.base_offset < log_.compacted_through() &&
                    header.next_offset() <= log_.kept_by_all();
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
  rewrite(header, *reader, past, tombstones);
}

void Rewriter::take_from(Offset start, const record::BatchHeader& header, Bytes batch) {
  if (header.control() || header.next_offset() > start) return put(batch);
  keep_if_needed(header, batch);
}

// S10. A marker outlives its transaction's records by delete.retention.ms, for consumers that have read those.
void Rewriter::take_marker(const record::BatchHeader& header, Bytes batch) {
  if (transactions_.ends_records(header)) return put(batch);
  if (header.has(record::attribute::delete_horizon)) {
    if (!horizon_passed(header) || !log_.may_drop_marker(header)) put(batch);
    return;
  }
  record::RecordView marker;
  if (!record::RecordReader(batch.subspan(record::header_bytes), header.count).next(marker)) return put(batch);
  auto how = as_before(header);
  how.control = true;
  how.delete_horizon_ms = delete_horizon();
  builder_.reset(how.delete_horizon_ms);
  builder_.append_record(marker, header.max_timestamp);
  put(builder_.finish(how, compressor_));
}

std::int64_t Rewriter::delete_horizon() const {
  return wall_.value() + std::min(log_.settings().delete_retention_ms, INT64_MAX - wall_.value());
}

bool Rewriter::horizon_passed(const record::BatchHeader& header) const {
  const std::int64_t horizon = header.base_timestamp;
  const WallMillis set_at{std::max<std::int64_t>(horizon, 0) - log_.settings().delete_retention_ms};
  return horizon <= without_jumps(context_.config.clock_jumps, set_at, wall_).value();
}

// Without records a batch stays only to remember its producer, or where an epoch ends: copies of the log must reach
// the offsets of its markers.
void Rewriter::keep_if_needed(const record::BatchHeader& header, Bytes batch) {
  const Producers& producers = log_.producers();
  const bool forgotten = !producers.recalls(header.producer_id, header.last_offset()) &&
                         producers.last_offset(header.producer_id) < log_.settled();  // and no power cut brings it back
  if ((header.producer_id == no_producer || forgotten) && !log_.may_end_epoch(header.next_offset())) return;
  if (header.count == 0) return put(batch);
  builder_.reset(header.base_timestamp);
  Buffer empty;
  auto how = as_before(header);
  how.codec = record::Codec::none;
  builder_.finish(how, compressor_, empty);
  put(empty);
}

void Rewriter::rewrite(const record::BatchHeader& header, record::RecordReader reader, bool past, bool tombstones) {
  auto how = as_before(header);
  const bool append_time = header.has(record::attribute::log_append_time);
  const std::int64_t horizon = header.has(record::attribute::delete_horizon) ? header.base_timestamp : delete_horizon();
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
  put(made);
}

void Rewriter::put(Bytes batch) {
  index_.add(*record::parse_header(batch), size_);
  append(out_, batch);
  size_ += batch.size();
}

}  // namespace edgelog::broker
