#include "cloud-broker/sites/batch_tags.h"

#include <algorithm>

#include "common/sites/key_tags.h"
#include "common/text/event_columns.h"

namespace edgelog::broker::site_index {
namespace {

// An entry has eight bytes, and the index should stay below a tenth of the log.
constexpr std::size_t log_bytes_per_entry = 90, batch_entries_min = 3, batch_entries_max = 256;
constexpr std::size_t tagged_plain_bytes_max = 4 << 20;

struct IndexedHeaders {
  text::TimeHeaders times;
  bool is_result = false;  // Its site and the time of its window may be in its value.
};

IndexedHeaders indexed_headers(const record::RecordView& view) {
  IndexedHeaders found;
  record::HeaderReader headers(view);
  for (record::HeaderView header; headers.next(header);) {
    found.times.note(header.key, as_text(header.value.value_or(Bytes{})));
    found.is_result |= header.key == "edgelog.query" || header.key == "edgelog.relay";
  }
  return found;
}

void add_record_times(const record::BatchHeader& batch, const record::RecordView& view, const IndexedHeaders& headers,
                      TimeSpans& spans) {
  std::int64_t timestamp = 0;
  if (headers.is_result || __builtin_add_overflow(batch.base_timestamp, view.timestamp_delta, &timestamp))
    return spans.add(TimeSpans::any_time);
  if (batch.has(record::attribute::log_append_time)) timestamp = batch.max_timestamp;
  spans.add(timestamp);
  const text::EventTimes times = text::event_times(timestamp, headers.times);
  for (const auto& time : {times.event_time, times.arrival_time})
    if (time && *time != timestamp) spans.add(*time);
}

}  // namespace

void BatchTags::note_key(std::string_view key) {
  const std::string_view path = sites::path_of(key);
  const auto shared = std::ranges::find(paths_, sites::site_of(key), sites::site_of);
  if (shared == paths_.end()) return paths_.push_back(path);
  while (!sites::is_within(*shared, path)) *shared = sites::path_of(*shared);
}

const std::vector<sites::Tag>* BatchTags::find(Bytes batch, const record::BatchHeader& header, TimeSpans& times) {
  if (header.control()) return nullptr;
  auto records = record::open_records(batch, header, scratch_, tagged_plain_bytes_max);
  unpacked_bytes_ += records ? records->bytes_left() : tagged_plain_bytes_max;
  const std::size_t entries_max = std::clamp(batch.size() / log_bytes_per_entry, batch_entries_min, batch_entries_max);
  paths_.clear();
  tags_.clear();
  for (record::RecordView view; records && records->next(view);) {
    const std::string_view key = as_text(view.key.value_or(Bytes{}));
    const IndexedHeaders headers = indexed_headers(view);
    add_record_times(header, view, headers, times);
    if (paths_.size() <= entries_max) note_key(key);
    if (headers.is_result || !text::event_place(key).site) tags_.assign(1, sites::unplaced_tag);
  }
  if (!records || !records->ok()) {
    times.add(TimeSpans::any_time);
    return nullptr;
  }
  if (paths_.size() > entries_max) return nullptr;
  for (const std::string_view path : paths_) sites::add_batch_tags(path, entries_max / paths_.size(), tags_);
  return &tags_;
}

}  // namespace edgelog::broker::site_index
