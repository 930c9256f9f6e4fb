#include "streams/sql/event_columns.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/text/event_columns.h"
#include "common/text/strings.h"
#include "streams/sql/api.h"
#include "streams/sql/instants.h"

namespace edgelog::streams {
namespace {

constexpr std::array<std::string_view, 5> names_of_event_columns{"site", "device", "time_uncertain", "event_time",
                                                                 "arrival_time"};

}  // namespace

std::string_view name_of(EventColumn column) { return names_of_event_columns[static_cast<std::size_t>(column)]; }

std::optional<EventColumn> event_column_named(std::string_view lower_case) {
  const auto found = std::ranges::find(names_of_event_columns, lower_case);
  if (found == names_of_event_columns.end()) return std::nullopt;
  return static_cast<EventColumn>(found - names_of_event_columns.begin());
}

// A complaint may read: no such column: "t.x" - should this be a string literal in single-quotes?
std::string unknown_column_in(std::string_view complaint) {
  for (const std::string_view opening : {"no such column: ", "ambiguous column name: ", "cannot join using column "}) {
    if (!complaint.starts_with(opening)) continue;
    std::string name = text::lower_case(complaint.substr(0, complaint.find(" - ")).substr(opening.size()));
    std::erase(name, '"');
    return name;
  }
  return {};
}

std::optional<EventColumn> missing_event_column(std::string_view complaint) {
  if (complaint.starts_with("ambiguous")) return std::nullopt;
  const std::string name = unknown_column_in(complaint);
  return event_column_named(std::string_view(name).substr(name.rfind('.') + 1));
}

// HIDDEN keeps it out of SELECT * and of NATURAL JOIN.
std::string column_definition(EventColumn column) {
  if (column == EventColumn::time_uncertain) return fmt::format("{} {} HIDDEN", name_of(column), boolean_column_type);
  if (!is_time(column)) return fmt::format("{} TEXT HIDDEN", name_of(column));
  return fmt::format("{} {} HIDDEN COLLATE by_instant", name_of(column), instant_column_type);
}

void add_event_cell(std::string& cells, EventColumn column, const EventFacts& facts, const std::optional<Zone>& zone) {
  if (column == EventColumn::time_uncertain) return add_cell(cells, std::int64_t{facts.time_uncertain});
  if (is_time(column)) {
    const Millis time = column == EventColumn::event_time ? facts.event_time : facts.arrival_time;
    if (time != no_time) return add_cell(cells, InstantText(time, zone ? zone->to_local(time) : time).view());
  } else if (!facts.key.empty()) {
    const text::EventPlace place = text::event_place(facts.key);
    if (const auto part = column == EventColumn::site ? place.site : place.device) return add_cell(cells, *part);
  }
  cells += Cell::is_null;
}

}  // namespace edgelog::streams
