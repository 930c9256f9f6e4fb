#pragma once
// A record of an input topic, and how its event time is found.
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/text/event_columns.h"
#include "streams/query/query.h"

namespace edgelog::streams {

// Set for the result of another query's window. The last record of a writer, key and window counts.
struct Revision {
  std::uint64_t writer = 0;  // a hash of the task's name, or Output::source; 0 for any other record
  std::uint32_t row = 0;     // 0 replaces all earlier rows
  bool retracted = false;
  bool replaces = false;  // There may be earlier rows. Only a query without windows learns this.

  explicit operator bool() const { return writer != 0; }
};

// The values of the headers that a query heeds. One that is missing is empty.
struct EventHeaders {
  text::TimeHeaders times = {};
  std::string_view uncertain = {}, task = {}, row = {}, source = {}, import = {}, again = {};
  bool has_any = false;  // of edgelog's headers, also of others than these

  // Call it for each header of a record, in order.
  void note(std::string_view name, std::string_view value);
  std::string_view of_result(std::string_view name) const;  // for text::read_result()
};

struct Event {
  std::size_t source = 0;  // the first of Query::sources that has the record's topic
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  Millis timestamp = 0;
  Millis time = 0;  // the event time: the timestamp, the device's time, or that of a field
  std::string_view key = {};
  std::optional<std::string_view> value = {};
  Revision revision = {};
  const char* time_fault = nullptr;                     // why the field that should have the time gives none
  Millis event_time = no_time, arrival_time = no_time;  // as in the lake
  bool corrects = false;                                // It is or stems from a correction or an early result.
  bool time_uncertain = false;                          // Its agent could not date it.
  Millis absence = 0;                                   // see Output; only a query without windows learns it

  bool has_headers = false;      // of edgelog's own; known if may_need_headers()
  std::string_view import = {};  // the id of the import that it stems from
  bool is_past = false;          // It is imported, or a result that was computed again.

  // Whether use_headers() may have something to do. Looking for headers is dear.
  bool may_need_headers(const Query& query) const;
  // Does all that the three calls below do.
  void use_headers(const Query& query, const EventHeaders& headers);
  // Needed only if Query::reads_time_headers().
  void use_time_headers(TimeSource wanted, const text::TimeHeaders& headers, bool marked_uncertain);
  // Whether the value begins like the result of a window, so that use_result_headers() may have something to do.
  bool looks_like_result() const;
  // Sets `revision` and `time` for the result of a window, also if a query without windows has passed it on.
  void use_result_headers(const Query& query, const EventHeaders& headers);
  // Does nothing unless the query names a field for this topic. Call it last.
  void use_time_field(const Query& query);
  // Moves a counter's reading to meter::booked_at() its time, which has to be settled before.
  void book_reading(const Query& query);
  // Moves `time` there, and each of the lake's times that equals it.
  void move_to_booked_time();
};

}  // namespace edgelog::streams
