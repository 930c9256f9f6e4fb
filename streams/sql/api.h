#pragma once
// SQLite's C interface, for what common/sqlite does not wrap: virtual tables, functions and limits.
#include <sqlite3.h>

#include <string>
#include <string_view>

#include "common/sqlite/database.h"
#include "streams/query/cells.h"
#include "streams/query/query.h"

namespace edgelog::streams {

inline std::string_view text_of(sqlite3_value* value) {
  const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(value));
  return text == nullptr ? "" : std::string_view(text, static_cast<std::size_t>(sqlite3_value_bytes(value)));
}

inline void return_text(sqlite3_context* context, std::string_view text) {
  sqlite3_result_text(context, text.empty() ? "" : text.data(), static_cast<int>(text.size()), SQLITE_TRANSIENT);
}

inline void return_cell(sqlite3_context* context, const Cell& cell) {
  if (cell.tag == Cell::is_integer) sqlite3_result_int64(context, cell.integer);
  if (cell.tag == Cell::is_real) sqlite3_result_double(context, cell.real);
  if (cell.tag == Cell::is_text) return_text(context, cell.text);
}

inline bool any_null(int count, sqlite3_value** values) {
  for (int i = 0; i < count; ++i)
    if (sqlite3_value_type(values[i]) == SQLITE_NULL) return true;
  return false;
}

using SqlFunction = void (*)(sqlite3_context*, int, sqlite3_value**);

// For a function whose result depends only on its arguments.
inline void add_function(sqlite::Database& database, const char* name, int arguments, SqlFunction call,
                         void* data = nullptr) {
  sqlite3_create_function(database.handle(), name, arguments, SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_INNOCUOUS,
                          data, call, nullptr, nullptr);
}

using sqlite::identifier;

inline constexpr std::string_view json_column_type = "JSON_TEXT";  // SQLite treats it as TEXT
inline constexpr std::string_view date_column_type = "DATE_TEXT", whole_column_type = "WHOLE_INT";  // Field::Guess
inline constexpr std::string_view instant_column_type = "TIME_TEXT";                                // see instants.h
inline constexpr const char* boolean_column_type = "BOOLEAN";

inline std::string column_definition(const Field& field) {
  std::string_view type = "INTEGER";
  if (field.type == Type::number || field.type == Type::reading) type = "REAL";
  if (field.type == Type::text) type = "TEXT";
  if (field.type == Type::boolean) type = boolean_column_type;
  if (field.type == Type::json) type = json_column_type;
  if (field.guess == Field::Guess::dates) type = date_column_type;
  if (field.guess == Field::Guess::whole_numbers) type = whole_column_type;
  return identifier(field.name).append(" ").append(type).append(field.hidden ? " HIDDEN" : "");
}

}  // namespace edgelog::streams
