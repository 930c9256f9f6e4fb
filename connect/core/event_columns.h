#pragma once
// The columns `site`, `device` and `event_time` of a sink's table. Pure.
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "connect/core/sheet.h"

namespace edgelog::connect {

struct EventColumn {
  std::string_view name;
  Type type;
  std::string_view field_column;  // takes an event's own field of that name
};
inline constexpr std::array<EventColumn, 3> event_columns{{{"site", Type::text, "site_field"},
                                                           {"device", Type::text, "device_field"},
                                                           {"event_time", Type::timestamptz, "event_time_field"}}};

// For people. Only in a table that 0.9 has created does it also tell which columns the sink made.
inline constexpr const char* event_column_comment = "Filled by edgelog from the key and the headers of the record.";

// Those that a new table gets: all whose names neither the settings nor `on_create` give to another column.
std::vector<EventColumn> event_columns_for(const TableRules& rules, const std::vector<std::string>& on_create);

// The column of this name, or else one that has it in another case, as PostgreSQL's "Site" does. Null if there is none.
const Column* event_column_in(const std::vector<Column>& table, std::string_view name);

// Sets rules.event_columns to those that `table` has, whatever their types, unless they are generated or the settings
// give them another use. Also sets rules.shared_columns. `made` are those that the sink has made for events.
void find_event_columns(const std::vector<Column>& table, const std::vector<std::string>& made, TableRules& rules);

bool has_event_column_field(const Row& row, const TableRules& rules);
// Moves the fields that are named like one of rules.event_columns that is not shared. If `fields_win`, as in the
// results of a query, they fill those columns. Otherwise they get the name in `field_column`.
void move_event_column_fields(Row& row, const TableRules& rules, bool fields_win);

}  // namespace edgelog::connect
