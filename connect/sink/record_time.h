#pragma once
// A record's `event_time` (common/text/event_columns.h), and whose clock it comes from.
#include "common/text/history.h"
#include "common/text/replayed.h"
#include "common/text/uncertain_time.h"
#include "connect/port/log.h"

namespace edgelog::connect {

enum class TimeSource : unsigned char {
  device,     // a device's clock that its agent trusts
  agent,      // when the agent took it, which differs from the timestamp
  timestamp,  // of the record, whoever wrote it
  guess,      // no clock could be trusted
};

struct RecordTime {
  std::optional<std::int64_t> event_ms;
  TimeSource source = TimeSource::timestamp;

  bool may_be_late() const { return event_ms && (source == TimeSource::device || source == TimeSource::agent); }
};

// `edgelog replay` writes a mapping's dead letters as an import, but they are late events and no history.
inline bool is_replayed(const LogReader& reader, const Record& record) {
  return text::is_history(reader, record) && text::is_replay_import(reader.header(record, text::import_header));
}
inline bool is_imported(const LogReader& reader, const Record& record) {
  return text::is_history(reader, record) && !is_replayed(reader, record);
}

inline RecordTime time_of_record(const LogReader& reader, const Record& record) {
  using text::TimeHeaders;
  const auto header = [&](const char* name) { return record.owner ? reader.header(record, name) : std::string(); };
  const std::string clock = header(TimeHeaders::clock_name), time = header(TimeHeaders::time_name);
  const std::string taken = header(TimeHeaders::taken_name);
  const text::EventTimes times = text::event_times(record.at_ms, {clock, time, taken});
  if (clock == "ok" && times.device_time) return {times.event_time, TimeSource::device};
  if (!header(text::uncertain_header).empty()) return {times.event_time, TimeSource::guess};
  return {times.event_time, taken.empty() ? TimeSource::timestamp : TimeSource::agent};
}

}  // namespace edgelog::connect
