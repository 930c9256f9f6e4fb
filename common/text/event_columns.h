#pragma once
// The columns `site`, `device` and `event_time`, which mean the same in the lake, in sinks, in queries, in
// `consume --csv` and in the console. docs/reference/lake-tables.md defines them. Inline, because they run for each
// event.
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/text/numbers.h"
#include "common/text/utf8.h"

namespace edgelog::text {

// The years 1 to 9999, which every reader can show.
constexpr bool is_calendar_time(std::int64_t ms) { return ms >= -62'135'596'800'000 && ms < 253'402'300'800'000; }

// The values of the headers that say when an event happened. One that is missing or null is empty.
struct TimeHeaders {
  static constexpr const char *clock_name = "edgelog.clock", *time_name = "edgelog.time", *taken_name = "edgelog.taken";
  std::string_view clock = {}, time = {}, taken = {};

  // Call it for each header of a record, in order. Of several with one name, the last counts.
  void note(std::string_view name, std::string_view value) {
    if (name == clock_name) clock = value;
    if (name == time_name) time = value;
    if (name == taken_name) taken = value;
  }
};

// In milliseconds since 1970. Each is a calendar time, or unknown.
struct EventTimes {
  std::optional<std::int64_t> event_time;    // the device's time if its clock can be trusted, or else the arrival
  std::optional<std::int64_t> arrival_time;  // when the agent received the event, or else the record's timestamp
  std::optional<std::int64_t> device_time;   // what the device said, trusted or not
};

// A `timestamp` of -1 is Kafka's mark for a record without one.
inline EventTimes event_times(std::int64_t timestamp, const TimeHeaders& headers) {
  const auto time_in = [](std::string_view header) {
    const auto ms = header.empty() ? std::nullopt : to_number<std::int64_t>(header);
    return ms && is_calendar_time(*ms) ? ms : std::nullopt;
  };
  EventTimes times{std::nullopt, time_in(headers.taken), time_in(headers.time)};
  if (!times.arrival_time && timestamp != -1 && is_calendar_time(timestamp)) times.arrival_time = timestamp;
  times.event_time = headers.clock == "ok" && times.device_time ? times.device_time : times.arrival_time;
  return times;
}

// Views of the key, before and after its first slash. A key without a slash is a device without a site.
struct EventPlace {
  std::optional<std::string_view> site, device;
};

// A record without a key, or with one that is not UTF-8, has neither.
inline EventPlace event_place(std::optional<std::string_view> key) {
  if (!key || !is_utf8(*key)) return {};
  const std::size_t slash = key->find('/');
  if (slash == std::string_view::npos) return {std::nullopt, key};
  return {key->substr(0, slash), key->substr(slash + 1)};
}

}  // namespace edgelog::text
