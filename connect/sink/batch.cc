#include "connect/sink/batch.h"

#include <algorithm>
#include <unordered_map>

#include "common/json/writer.h"
#include "common/text/event_columns.h"
#include "common/text/history.h"
#include "connect/core/event_columns.h"
#include "connect/sink/older_readings.h"
#include "connect/sink/results.h"

namespace edgelog::connect {

void Batch::read(std::span<const Record* const> records, const std::vector<Column>& table, const TableRules& rules) {
  std::size_t bytes = 0;
  for (const Record* record : records) bytes += record->value.value_or("").size();
  json_.clear(bytes, records.size());
  envelope_.clear();
  rules_ = &rules;
  count_ = 0;
  sample_ = nullptr;
  deleted_.clear();
  bad_.clear();
  queries_.clear();
  names_queries_ = std::ranges::find(table, query_column, &Column::name) != table.end();
  marks_guesses_ = latest_ && has_event_time(rules) &&
                   (rules.add_columns || std::ranges::count(table, uncertain_column, &Column::name) > 0);
  if (!latest_) {
    // A tombstone is a row too: it says when the key was deleted.
    for (const Record* record : records) add_row(*record, opened(record->key), opened(record->value));
    return;
  }
  std::vector<std::string> kept;
  for (const Column& column : table)
    if (column.has_default && !column.generated) kept.push_back(folded(column.name, rules.ignores_case));
  read_latest(records, kept, rules.ignores_case);
  std::reverse(rows_.begin(), rows_.begin() + static_cast<std::ptrdiff_t>(count_));
}

Row* Batch::add_row(const Record& record, Text key, Text value) {
  if (count_ == rows_.size()) rows_.emplace_back();
  Row& row = rows_[count_];
  row.fields.clear();
  if (const Status status = value ? json_.read(*value, row.fields) : Ok{}; !status) {
    bad_.emplace_back(&record, status.error().what);
    return nullptr;
  }
  if (auto result = names_queries_ ? window_result_of(reader_, record) : std::nullopt) {
    const std::string_view query = queries_.emplace_back(std::move(result->query));
    row.fields.push_back({query_column, {Json::string, query, query}});
    if (result->relayed && std::ranges::find(row.fields, window_column, &Field::name) == row.fields.end()) {
      const std::string_view window = queries_.emplace_back(std::to_string(result->window_ms));
      row.fields.push_back({window_column, {Json::number, window, window}});
    }
  }
  if (rules_->names_imports && text::is_history(reader_, record)) {
    const std::string_view id = queries_.emplace_back(reader_.header(record, text::import_header));
    row.fields.push_back({import_column, {Json::string, id, queries_.emplace_back(json::quoted(id))}});
  }
  row.key = key;
  row.at_ms = record.at_ms;
  const auto header = [&](const char* name) { return record.owner ? reader_.header(record, name) : std::string(); };
  const std::string device_time = header("edgelog.time");
  row.device_ms = time_in(device_time);
  row.device_clock = header("edgelog.clock");
  row.from_table = !header(source_header).empty();
  if (!rules_->event_columns.empty()) set_event_columns(record, device_time, row);
  if (sample_ == nullptr && value) sample_ = &record;
  ++count_;
  return &row;
}

void Batch::set_event_columns(const Record& record, std::string_view device_time, Row& row) const {
  const auto header = [&](const char* name) { return record.owner ? reader_.header(record, name) : std::string(); };
  const std::string taken = header(text::TimeHeaders::taken_name);
  const text::EventPlace place = text::event_place(row.key);
  row.site = place.site;
  row.device = place.device;
  row.event_ms = text::event_times(record.at_ms, {row.device_clock, device_time, taken}).event_time;
  if (marks_guesses_ && time_of_record(reader_, record).source == TimeSource::guess)
    row.fields.push_back({uncertain_column, {Json::boolean, "true", "true"}});
  if (has_event_column_field(row, *rules_))
    move_event_column_fields(row, *rules_,
                             row.from_table || !header("edgelog.query").empty() || !header("edgelog.writer").empty());
}

// Without event_time, nothing would keep a replayed event from replacing a newer one.
bool Batch::is_kept_from_latest(const Record& record) const {
  return has_event_time(*rules_) && !unwrap_ ? is_imported(reader_, record) : text::is_history(reader_, record);
}

// From the newest record to the oldest: what is overwritten in the same batch is not even parsed. But `kept` columns
// keep their value when a record lacks the field, so an older record counts if it is the last to set one.
void Batch::read_latest(std::span<const Record* const> records, const std::vector<std::string>& kept,
                        bool ignores_case) {
  struct Key {
    std::uint32_t rows = 0;
    bool done = false;
    std::vector<std::string_view> unset;
  };
  std::unordered_map<std::string_view, Key> keys(records.size());
  for (std::size_t i = records.size(); i-- > 0;) {
    if (is_kept_from_latest(*records[i])) continue;
    const Text key = opened(records[i]->key);
    if (!key) {
      bad_.emplace_back(records[i], "the record has no key, and rows = \"latest\" needs one");
      continue;
    }
    auto& [count, done, unset] = keys[*key];
    if (done) continue;
    const Text value = opened(records[i]->value);
    done = !value;
    if (done) deleted_.push_back(*key);
    Row* row = done ? nullptr : add_row(*records[i], key, value);
    if (row == nullptr) continue;
    if (count == 0) unset.assign(kept.begin(), kept.end());
    const std::size_t before = unset.size();
    for (const Field& field : row->fields)
      if (!unset.empty()) std::erase(unset, folded(field.name, ignores_case));
    if (count == 0 || unset.size() < before)
      row->newer = count++;
    else
      --count_;
    done = unset.empty();
  }
}

}  // namespace edgelog::connect
