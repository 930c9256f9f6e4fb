#pragma once
// The columns that SQL computes from a record's key and headers, as the lake does. A topic gets one only when SQLite
// finds nothing else of that name, so a result, a field or a table's column wins, and other queries pay nothing.
#include <optional>
#include <string>
#include <string_view>

#include "streams/query/query.h"

namespace edgelog::streams {

enum class EventColumn : unsigned char { site, device, time_uncertain, event_time, arrival_time };
inline constexpr std::string_view event_column_names = "site, device, event_time, arrival_time, time_uncertain";

inline bool is_time(EventColumn column) { return column >= EventColumn::event_time; }
std::string_view name_of(EventColumn column);
std::optional<EventColumn> event_column_named(std::string_view lower_case);
// The column for lack of which SQLite has refused a SELECT with this message.
std::optional<EventColumn> missing_event_column(std::string_view complaint);
// For CREATE TABLE.
std::string column_definition(EventColumn column);

struct EventFacts {
  std::string_view key;
  Millis event_time = no_time, arrival_time = no_time;
  bool time_uncertain = false;
};
void add_event_cell(std::string& cells, EventColumn column, const EventFacts& facts, const std::optional<Zone>& zone);

// "no such column: t.x" gives "t.x", in lower case. Empty for a message about something else.
std::string unknown_column_in(std::string_view complaint);

}  // namespace edgelog::streams
