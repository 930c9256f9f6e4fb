#include "connect/sink/older_readings.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "connect/core/event_columns.h"

namespace edgelog::connect {
namespace {

struct DatedRecord {
  const Record* record;
  RecordTime time;
  bool replayed = false;

  bool may_be_late() const { return time.may_be_late() || (replayed && time.event_ms); }
};

// Tombstones and results get no time, so they always apply and hold nothing back. Nor does a record whose own field
// fills a `shared` column, since that time is of another clock.
DatedRecord dated_record(const LogReader& reader, const Record& record, bool shared) {
  if (shared && record.value.value_or("").find("\"event_time\"") != std::string_view::npos) return {&record, {}};
  const bool is_reading = record.key && record.value && record.owner && reader.header(record, "edgelog.query").empty();
  const bool replayed = is_replayed(reader, record);
  return {&record, is_reading || (replayed && record.key) ? time_of_record(reader, record) : RecordTime{}, replayed};
}

// A device may date only some of its readings. Its clock and the agent's then differ a little.
bool is_older_reading(const DatedRecord& reading, const StoredTimes& times) {
  constexpr std::int64_t clocks_apart_ms = 15'000;
  const auto found = reading.may_be_late() ? times.by_key.find(*reading.record->key) : times.by_key.end();
  if (found == times.by_key.end() || found->second.ms > times.now_ms) return false;
  const bool one_clock = found->second.by_device && reading.time.source == TimeSource::device;
  return *reading.time.event_ms < found->second.ms - (one_clock || reading.replayed ? 0 : clocks_apart_ms);
}

void note_as_stored(const DatedRecord& reading, StoredTimes& times) {
  if (!reading.record->key) return;
  const std::string key(*reading.record->key);
  if (reading.time.event_ms && reading.time.source != TimeSource::guess)
    times.by_key[key] = {*reading.time.event_ms, reading.time.source == TimeSource::device};
  else
    times.by_key.erase(key);
}

}  // namespace

bool has_event_time(const TableRules& rules) { return std::ranges::count(rules.event_columns, "event_time") > 0; }

bool is_older_than_noted(const LogReader& reader, const Record& record, const StoredTimes& times) {
  return is_older_reading(dated_record(reader, record, false), times);
}

void note_reading(const LogReader& reader, const Record& record, StoredTimes& times) {
  note_as_stored(dated_record(reader, record, false), times);
}

Outcome drop_older_readings(TableStore& store, const LogReader& reader, const std::string& table,
                            const std::vector<Column>& columns, const TableRules& rules,
                            std::vector<const Record*>& records, bool again) {
  const bool shared = std::ranges::count(rules.shared_columns, "event_time") > 0;
  std::vector<DatedRecord> readings;
  std::set<std::string_view> keys;
  for (const Record* record : records) {
    if (is_imported(reader, *record)) continue;  // It is never written to such a table.
    DatedRecord& reading = readings.emplace_back(dated_record(reader, *record, shared));
    reading.replayed |= again;
    if (reading.may_be_late()) keys.insert(*record->key);
  }
  std::erase_if(keys, [](std::string_view key) { return !text::is_utf8(key) || key.find('\0') != key.npos; });
  if (keys.empty()) return {};

  const auto has = [&](const char* name) { return std::ranges::count(columns, name, &Column::name) > 0; };
  StoredTimes times;
  TimesQuestion question{table, {keys.begin(), keys.end()}, has(device_clock_column), has(uncertain_column)};
  const Column& time_column = *event_column_in(columns, "event_time");
  if (time_column.type == Type::date)
    return {
        WriteStatus::failed,
        fmt::format("the column \"{}\" of table {} is a date, so a late upload would overwrite a newer reading: make "
                    "it a timestamp, or rename it if it means something else",
                    time_column.name, table)};
  question.time_column = time_column.name;
  Outcome read = store.read_times(question, times);
  if (read.write_status != WriteStatus::written) return read;
  records.clear();
  for (const DatedRecord& reading : readings) {
    if (is_older_reading(reading, times)) continue;
    note_as_stored(reading, times);
    records.push_back(reading.record);
  }
  return {};
}

}  // namespace edgelog::connect
