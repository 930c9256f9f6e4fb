#include "connect/adapters/sqlite_table.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <array>
#include <charconv>
#include <cmath>

#include "common/json/writer.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "connect/core/key_format.h"

namespace edgelog::connect {
namespace {

// Also for a file in UTF-16.
std::string_view utf8_of(const sqlite::Statement& row, int column) {
  const auto* data = reinterpret_cast<const char*>(sqlite3_column_text(row.handle(), column));
  return {data, static_cast<std::size_t>(sqlite3_column_bytes(row.handle(), column))};
}

void append_value(std::string& to, const sqlite::Statement& row, int column) {
  switch (sqlite3_column_type(row.handle(), column)) {
    case SQLITE_NULL: to += "null"; return;
    case SQLITE_INTEGER: to += fmt::format("{}", row.integer(column)); return;
    case SQLITE_FLOAT: {
      const double value = sqlite3_column_double(row.handle(), column);
      if (!std::isfinite(value)) {
        to += value > 0 ? "\"Infinity\"" : "\"-Infinity\"";
        return;
      }
      std::array<char, 32> text{};
      to.append(text.data(), std::to_chars(text.data(), text.data() + text.size(), value).ptr);
      return;
    }
    case SQLITE_BLOB: {
      to += "\"\\\\x";
      to += text::hex(row.text(column));
      to += '"';
      return;
    }
    default: json::append_string(to, utf8_of(row, column));
  }
}

// Makes the JSON object of a row's first `columns`, and returns the row's problem, if it has one.
std::string write_object(std::string& object, const sqlite::Statement& row, int columns) {
  std::string problem;
  std::size_t bytes = 0;
  for (int column = 0; column < columns; ++column) {
    const char* name = sqlite3_column_name(row.handle(), column);
    const int type = sqlite3_column_type(row.handle(), column);
    if (type == SQLITE_TEXT || type == SQLITE_BLOB)
      bytes += static_cast<std::size_t>(sqlite3_column_bytes(row.handle(), column));
    if (bytes > row_bytes_max) {
      object.clear();
      return large_row_problem;
    }
    if (type == SQLITE_TEXT && !text::is_utf8(utf8_of(row, column)))
      problem = fmt::format("the column \"{}\" has text that is not UTF-8", name);
    object += column == 0 ? '{' : ',';
    json::append_string(object, name);
    object += ':';
    append_value(object, row, column);
  }
  object += '}';
  return problem;
}

}  // namespace

std::optional<std::string_view> sqlite_cell(const sqlite::Statement& row, int column, std::string& kept) {
  if (row.is_null(column)) return std::nullopt;
  if (sqlite3_column_type(row.handle(), column) != SQLITE_FLOAT) return utf8_of(row, column);
  return kept = fmt::format("{}", sqlite3_column_double(row.handle(), column));
}

Result<std::string> SqliteTable::key_expression(sqlite::Database& database) {
  std::vector<KeyPart> parts;
  if (key_.empty()) {
    auto columns = TAKE(database.prepare("SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk"));
    columns.bind(1, table_);
    std::vector<std::string> names;
    auto more = columns.step();
    for (; more && *more; more = columns.step()) names.emplace_back(utf8_of(columns, 0));
    TRY(more);
    if (names.empty()) return lacks_primary_key(table_);
    parts = key_of(names);
  } else {
    auto parsed = TAKE(parse_key(key_));
    parts = std::move(parsed);
  }
  std::string sql;
  for (const auto& [is_column, text] : parts) {
    if (!sql.empty()) sql += " || ";
    if (is_column) {
      // Without the table, SQLite takes an unknown name for a string.
      sql += fmt::format("CAST({}.{} AS TEXT)", sqlite::identifier(table_), sqlite::identifier(text));
      continue;
    }
    sql += '\'';
    for (const char c : text) sql += c == '\'' ? std::string("''") : std::string(1, c);
    sql += '\'';
  }
  return sql;
}

// The file is opened each time, because another one may have been moved over it.
Status SqliteTable::read(const Row& row) {
  auto database = TAKE(sqlite::Database::open(path_, {.access = sqlite::Access::read, .busy_timeout_ms = 10'000}));
  const auto key = TAKE(key_expression(database));
  // Reading from a copy frees the file at once: without WAL, a reader blocks the owner's writes, and the log may be
  // slow.
  const auto copied = database.execute(
      fmt::format("CREATE TEMP TABLE edgelog_copy AS SELECT *, {} FROM main.{}", key, sqlite::identifier(table_)));
  if (!copied)
    return Error{sqlite3_errcode(database.handle()) == SQLITE_ERROR ? Code::invalid : Code::io,
                 fmt::format("sqlite:{}: read {}: {}", path_, table_, sqlite3_errmsg(database.handle()))};
  auto rows = TAKE(database.prepare("SELECT * FROM temp.edgelog_copy"));
  const int key_column = sqlite3_column_count(rows.handle()) - 1;
  auto more = rows.step();
  for (; more && *more; more = rows.step()) {
    std::string object;
    const std::string problem = write_object(object, rows, key_column);
    TRY(row({rows.is_null(key_column) ? std::nullopt : std::optional(utf8_of(rows, key_column)), object, problem}));
  }
  TRY(more);
  return Ok{};
}

}  // namespace edgelog::connect
