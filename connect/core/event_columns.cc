#include "connect/core/event_columns.h"

#include <algorithm>

#include "common/text/iso8601.h"
#include "common/text/strings.h"

namespace edgelog::connect {
namespace {

// As in ADD site, ADD COLUMN IF NOT EXISTS site, or RENAME key TO site.
bool introduces_column(std::string_view statement, std::string_view name) {
  std::string words = text::lower_case(statement);
  std::ranges::replace_if(words, [](char c) { return c != '_' && !text::is_digit(c) && (c < 'a' || c > 'z'); }, ' ');
  std::string_view previous;
  for (std::string_view rest = words; !rest.empty();) {
    const std::string_view word = text::take_until(rest, ' ');
    if (word == name && (previous == "add" || previous == "column" || previous == "exists" || previous == "to"))
      return true;
    if (!word.empty()) previous = word;
  }
  return false;
}

bool is_event_column(std::string_view name, const TableRules& rules) {
  return std::ranges::count(rules.event_columns, name) > std::ranges::count(rules.shared_columns, name);
}

bool is_named_by_settings(std::string_view name, const TableRules& rules) {
  const auto has_name = [&](const std::string& own) { return folded(own, rules.ignores_case) == name; };
  return has_name(rules.key) || has_name(rules.at) || has_name(rules.misfits);
}

// False if the value cannot stand in that column.
bool take_field(const Field& field, Row& row) {
  const Value& value = field.value;
  if (value.kind != Json::string && value.kind != Json::number) return value.kind == Json::null;
  if (field.name != "event_time") {
    (field.name == "site" ? row.site : row.device) = value.text;
    return true;
  }
  const auto moment = value.kind == Json::string ? text::parse_iso8601(value.text) : std::nullopt;
  const auto ms = value.kind == Json::number ? time_in(value.text)
                  : moment                   ? std::optional(moment->wall().value())
                                             : std::nullopt;
  if (ms) row.event_ms = ms;
  return ms.has_value();
}

}  // namespace

std::vector<EventColumn> event_columns_for(const TableRules& rules, const std::vector<std::string>& on_create) {
  std::vector<EventColumn> free;
  for (const EventColumn& column : event_columns) {
    const auto adds_it = [&](const std::string& statement) { return introduces_column(statement, column.name); };
    if (!is_named_by_settings(column.name, rules) && std::ranges::none_of(on_create, adds_it)) free.push_back(column);
  }
  return free;
}

const Column* event_column_in(const std::vector<Column>& table, std::string_view name) {
  auto found = std::ranges::find(table, name, &Column::name);
  if (found == table.end())
    found = std::ranges::find(table, name, [](const Column& one) { return text::lower_case(one.name); });
  return found == table.end() ? nullptr : &*found;
}

void find_event_columns(const std::vector<Column>& table, const std::vector<std::string>& made, TableRules& rules) {
  const auto named = [&](std::string_view name) {
    return std::ranges::find(table, name, [&](const Column& one) { return folded(one.name, rules.ignores_case); });
  };
  for (const EventColumn& column : event_columns) {
    const Column* const found = event_column_in(table, column.name);
    if (found == nullptr || found->generated || is_named_by_settings(column.name, rules) ||
        is_named_by_settings(folded(found->name, rules.ignores_case), rules))
      continue;
    rules.event_columns.emplace_back(column.name);
    if (std::ranges::count(made, column.name) == 0 && named(column.field_column) == table.end())
      rules.shared_columns.emplace_back(column.name);
  }
}

bool has_event_column_field(const Row& row, const TableRules& rules) {
  return std::ranges::any_of(row.fields, [&](const Field& field) { return is_event_column(field.name, rules); });
}

// A field that keeps its name, because the other one is taken, becomes a misfit.
void move_event_column_fields(Row& row, const TableRules& rules, bool fields_win) {
  if (fields_win)
    std::erase_if(row.fields,
                  [&](const Field& field) { return is_event_column(field.name, rules) && take_field(field, row); });
  for (const EventColumn& column : event_columns) {
    if (!is_event_column(column.name, rules) ||
        std::ranges::find(row.fields, column.field_column, &Field::name) != row.fields.end())
      continue;
    for (Field& field : row.fields)
      if (field.name == column.name) field.name = column.field_column;
  }
}

}  // namespace edgelog::connect
