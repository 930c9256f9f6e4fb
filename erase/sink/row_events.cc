#include "erase/sink/row_events.h"

#include <algorithm>

#include "common/json/builder.h"
#include "common/text/history.h"
#include "common/text/strings.h"
#include "erase/request/followed_field.h"

namespace edgelog::connect {
namespace {

bool is_undo(const lake::Request& request) { return request.version == lake::undo_version; }

bool holds_numbers(Type type) {
  constexpr std::array types{Type::int16,   Type::int32,   Type::int64,  Type::float32,
                             Type::float64, Type::numeric, Type::number, Type::number_or_text};
  return std::ranges::count(types, type) > 0;
}

}  // namespace

RowEvents::RowEvents(const Description& table, const TableRules& rules, const std::vector<lake::Request>& requests,
                     Form form)
    : form_(form), key_column_(rules.key), timestamp_column_(rules.at), misfits_column_(rules.misfits) {
  has_results_ = std::ranges::count(table.columns, query_column, &Column::name) > 0 ||
                 std::ranges::any_of(requests, [](const lake::Request& one) { return one.results.has_value(); });
  for (const Column& column : table.columns) {
    const auto role = role_of(column, table, rules);
    if (!role || !is_wanted(column, *role, requests)) continue;
    columns_.push_back(column);
    roles_.push_back(*role);
  }
}

// The sink fills `site` and `device` from the key, but a result's own fields win there, as they do in the lake.
std::optional<RowEvents::Role> RowEvents::role_of(const Column& column, const Description& table,
                                                  const TableRules& rules) const {
  const std::string name = folded(column.name, rules.ignores_case), lower = text::lower_case(column.name);
  const std::vector<std::pair<std::string, Role>> roles{{rules.key, Role::key},
                                                        {rules.at, Role::timestamp},
                                                        {rules.misfits, Role::misfits},
                                                        {device_time_column, Role::device_time},
                                                        {device_clock_column, Role::clock},
                                                        {query_column, Role::query},
                                                        {import_column, Role::import}};
  for (const auto& [its_name, role] : roles)
    if (folded(its_name, rules.ignores_case) == name) return role;
  const bool is_filled = event_column_in(table.columns, lower) == &column;
  if (is_filled && lower == "event_time") return Role::event_time;
  const bool repeats_key =
      is_filled && !has_results_ && std::ranges::count(table.own.value_or(OwnTable{}).event_columns, lower) > 0;
  return repeats_key || name == uncertain_column ? std::nullopt : std::optional(Role::field);
}

// A request may also name a path within the field, or the lake's column for one of its types, such as card_text.
bool RowEvents::is_named_by(const lake::Condition& condition, const Column& column) const {
  const std::string name = text::lower_case(column.name);
  return std::ranges::any_of(lake::names_in_field(condition.field), [&](std::string_view field) {
    const std::string_view path = field.substr(form_.is_wrapped && field.starts_with("payload.") ? 8 : 0);
    return path == name || path.starts_with(name + '.') || path.starts_with(name + '_');
  });
}

// A column with a default is the owner's, and its id 7 is not the word 7 in an event.
bool RowEvents::is_wanted(const Column& column, Role role, const std::vector<lake::Request>& requests) const {
  if (std::ranges::all_of(requests, is_undo)) return role == Role::import;
  if (role != Role::field) return true;
  constexpr std::array<std::string_view, 4> of_results{window_column, "window_end_ms", "site", "device"};
  if (has_results_ && std::ranges::contains(of_results, column.name)) return true;
  return std::ranges::any_of(requests, [&](const lake::Request& request) {
    const auto names_it = [&](const lake::Condition& condition) { return is_named_by(condition, column); };
    return (request.anywhere && !column.has_default && !column.generated) ||
           std::ranges::any_of(request.conditions, names_it);
  });
}

std::string RowEvents::lacked_by(const lake::Request& request) const {
  // Even a table that has this column may have older rows without it. A query corrects its results itself.
  if (is_undo(request)) return has_results_ ? "" : import_column;
  if (request.replaced && !std::ranges::contains(roles_, Role::timestamp)) return timestamp_column_;
  for (const lake::Condition& condition : request.conditions) {
    const auto is_named = [&](const Column& column) { return is_named_by(condition, column); };
    const bool has_column = lake::is_met_in_key(condition) ? std::ranges::count(roles_, Role::key) > 0
                                                           : std::ranges::any_of(columns_, is_named);
    if (!has_column && !request.anywhere)
      return (lake::is_followed(condition) ? "that carries " : "") + lake::asked_field(condition);
  }
  return "";
}

std::string RowEvents::first_needed(const lake::Request& request, const std::set<std::string>& names) const {
  const auto found = std::ranges::find_if(names, [&](const std::string& name) {
    if (is_undo(request)) return name == import_column;
    const auto needs_it = [&](const lake::Condition& condition) {
      return lake::is_met_in_key(condition) ? name == key_column_
                                            : name == misfits_column_ || is_named_by(condition, {name});
    };
    return request.anywhere || std::ranges::any_of(request.conditions, needs_it);
  });
  return found == names.end() ? "" : *found;
}

// SQLite and MySQL keep objects and lists as text.
std::string RowEvents::json_of(const Column& column, std::string_view cell) {
  if (column.type == Type::boolean) return cell == "true" || cell == "1" ? "true" : "false";
  std::vector<Field> fields;
  std::vector<Value> values;
  const bool is_number = (holds_numbers(column.type) || column.type == Type::json) && text::is_json_number(cell);
  const bool is_nested =
      (cell.starts_with('{') && json_.read(cell, fields)) || (cell.starts_with('[') && json_.read_array(cell, values));
  return is_number || is_nested ? std::string(cell) : json::quoted(cell);
}

// Where a column has rounded a value, the misfit is the original.
RowEvents::Parts RowEvents::parts_of(StoredRows::Cells cells) {
  Parts parts;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (cells[i] && roles_[i] != Role::field) parts.cells[roles_[i]] = *cells[i];
    parts.has_window |= cells[i] && columns_[i].name == window_column;
  }
  json_.clear(parts.cells[Role::misfits].size(), 1);
  std::vector<Field> misfits;
  if (!parts.cells[Role::misfits].empty() && !json_.read(parts.cells[Role::misfits], misfits)) misfits.clear();
  json::Builder value;
  for (const Field& misfit : misfits) value.raw(misfit.name, misfit.value.raw);
  for (std::size_t i = 0; i < cells.size(); ++i)
    if (cells[i] && roles_[i] == Role::field && std::ranges::count(misfits, columns_[i].name, &Field::name) == 0)
      value.raw(columns_[i].name, json_of(columns_[i], *cells[i]));
  parts.value = form_.is_wrapped ? json::Builder().raw("payload", value.json()).json() : value.json();
  return parts;
}

void RowEvents::add(StoredRows::Cells cells, lake::Schema& schema, lake::Rows& rows) {
  Parts parts = parts_of(cells);
  auto happened = stored_time(parts.cells[Role::event_time]);
  if (!happened && parts.cells[Role::clock] == "ok") happened = stored_time(parts.cells[Role::device_time]);
  const std::string happened_ms = happened ? std::to_string(*happened) : "";
  std::vector<lake::EventHeader> headers;
  if (happened) headers = {{text::TimeHeaders::clock_name, "ok"}, {text::TimeHeaders::time_name, happened_ms}};
  for (const auto& [role, name] :
       {std::pair{Role::query, "edgelog.query"}, std::pair{Role::import, text::import_header}})
    if (!parts.cells[role].empty()) headers.push_back({name, parts.cells[role]});
  lake::Event event{0, -1, stored_time(parts.cells[Role::timestamp]).value_or(-1), {}, parts.value};
  event.headers = headers;
  if (parts.cells.contains(Role::key)) event.key = parts.cells[Role::key];
  lake::QueryResult result{.query = "?"};  // No verdict rests on its name.
  if (form_.is_corrected && parts.has_window) result.window_ms = event.at_ms;
  maker_.add(event, schema, rows, has_results_ ? &result : nullptr);
}

}  // namespace edgelog::connect
