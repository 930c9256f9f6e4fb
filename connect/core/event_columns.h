#pragma once
// The columns `site`, `device` and `event_time` of the tables that a sink creates for events. Pure.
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

// The sink fills only a column with this comment. In any other table, such a name belongs to a field or to the owner.
inline constexpr const char* event_column_comment = "Filled by edgelog from the key and the headers of the record.";

// Those that a new table gets: all whose names neither the settings nor `on_create` give to another column.
std::vector<EventColumn> event_columns_for(const TableRules& rules, const std::vector<std::string>& on_create);

bool has_event_column_field(const Row& row, const TableRules& rules);
// Moves the fields that are named like one of rules.event_columns. If `fields_win`, as in the results of a query, they
// fill those columns. Otherwise they get the name in `field_column`.
void move_event_column_fields(Row& row, const TableRules& rules, bool fields_win);

}  // namespace edgelog::connect
