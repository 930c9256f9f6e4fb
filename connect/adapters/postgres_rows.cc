#include "connect/adapters/postgres_rows.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <span>

#include "connect/adapters/postgres_arrays.h"
#include "connect/core/fit.h"

namespace edgelog::connect {
namespace {

constexpr std::size_t copy_chunk = 16 << 10;  // the server starts on the first while we write the next

// COPY's text format: https://www.postgresql.org/docs/current/sql-copy.html
void append_copied(std::string& to, std::span<const Cell> row) {
  const std::size_t before = to.size();
  std::size_t most = 0;
  for (const Cell& cell : row) most += 2 * cell.size + 3;
  to.resize(before + most);
  char* out = to.data() + before;
  for (const Cell& cell : row) {
    if (cell.data == nullptr) out = std::copy_n("\\N", 2, out);
    for (const char c : cell.text()) {
      if (c != '\\' && c != '\t' && c != '\n' && c != '\r') {
        *out++ = c;
        continue;
      }
      *out++ = '\\';
      *out++ = c == '\t' ? 't' : c == '\n' ? 'n' : c == '\r' ? 'r' : '\\';
    }
    *out++ = '\t';
  }
  to.resize(static_cast<std::size_t>(out - to.data()));
  to.back() = '\n';
}

Outcome outcome_of(const Postgres& database, const PostgresResult& result) {
  return PQresultStatus(result.get()) == PGRES_COMMAND_OK ? Outcome{} : database.classify_error(result.get());
}

std::string column_list(const Postgres& database, const Write& write, const Sheet& sheet) {
  std::vector<std::string> names;
  for (const std::size_t column : sheet.columns) names.push_back(database.quoted(write.columns[column].name));
  return fmt::format("{}", fmt::join(names, ", "));
}

bool has_zoned_part(const Column& column) {
  return column.type == Type::timestamptz || column.type == Type::timetz ||
         std::ranges::any_of(column.parts, has_zoned_part);
}

// lay_out() adds the zone only to a plain timestamptz, and never to a key.
bool may_lack_zone(const Column& column, const std::string& key) {
  return has_zoned_part(column) && (column.type != Type::timestamptz || column.name == key);
}

// A time without a zone counts as UTC, but the owner's defaults and triggers must see the server's zone. So a text
// passes through to_utc() and its converted value through from_utc(). OFFSET keeps those two steps in order.
std::string to_utc(const std::string& text) {
  return fmt::format("(CASE WHEN set_config('TimeZone', 'UTC', true) IS NOT NULL THEN {} END)", text);
}

std::string from_utc(const std::string& value) {
  return fmt::format(
      "(SELECT v FROM (SELECT {} OFFSET 0) AS z(v) WHERE set_config('TimeZone', NULL, true) IS NOT NULL)", value);
}

std::string cast_to(const Column& column, const std::string& text) {
  if (!column.structured()) return fmt::format("{}::{}", text, column.declared);
  return fmt::format(R"((SELECT v FROM json_to_record(('{{"v":' || {} || '}}')::json) AS r(v {})))", text,
                     column.declared);
}

// SQL that turns `text` into a value for the column. Assigning it checks the length and the domain.
std::string converted(const Column& column, const std::string& text, const std::string& key) {
  return may_lack_zone(column, key) ? from_utc(cast_to(column, to_utc(text))) : cast_to(column, text);
}

Slice next_slice(const Write& write) { return write.next_slice ? write.next_slice() : Slice::end; }

bool send_copied(Postgres& database, const Sheet& sheet) {
  std::string buffer;
  for (std::size_t i = 0; i < sheet.rows.size(); ++i) {
    append_copied(buffer, {sheet.row(i), sheet.columns.size()});
    if (buffer.size() < copy_chunk && i + 1 < sheet.rows.size()) continue;
    if (PQputCopyData(database.get(), buffer.data(), static_cast<int>(buffer.size())) != 1) return false;
    buffer.clear();
  }
  return true;
}

// Starting a COPY costs as much as 500 rows, so it also takes the following slices that have the same columns. `next`
// says what comes after them.
Outcome copy_rows(Postgres& database, const Write& write, Slice& next) {
  const std::string sql = fmt::format("COPY {} ({}) FROM STDIN", database.quoted_table(write.table),
                                      column_list(database, write, write.sheet));
  if (const PostgresResult result(PQexec(database.get(), sql.c_str())); PQresultStatus(result.get()) != PGRES_COPY_IN)
    return database.classify_error(result.get());
  const std::vector<std::size_t> columns = write.sheet.columns;
  bool sent = true;
  do {
    sent = send_copied(database, write.sheet);
    next = sent ? next_slice(write) : Slice::end;
  } while (next == Slice::more && !write.sheet.uneven && write.sheet.columns == columns);
  Outcome outcome;
  if (!sent || PQputCopyEnd(database.get(), nullptr) != 1)
    outcome = {WriteStatus::failed, "database: " + database.message(nullptr)};
  while (PostgresResult result{PQgetResult(database.get())}) {
    if (PQresultStatus(result.get()) == PGRES_COPY_IN) break;  // the connection is gone
    if (PQresultStatus(result.get()) != PGRES_COMMAND_OK) outcome = database.classify_error(result.get());
  }
  return outcome;
}

// ON CONFLICT draws a number from each sequence even if it updates, until the owner's INSERTs fail too. So a row that
// exists is offered with the number that it has.
std::string kept_number(const Postgres& database, const Write& write, const Column& column, const std::string& key,
                        const std::string& key_value) {
  return fmt::format("coalesce((SELECT stored.{} FROM {} stored WHERE stored.{} = {} LIMIT 1), {})",
                     database.quoted(column.name), database.quoted_table(write.table), database.quoted(key), key_value,
                     column.next_number);
}

// SQL: the rows whose keys are in the first parameter.
std::string rows_with_keys(const Postgres& database, const Write& write, const std::string& key) {
  const auto column = std::ranges::find(write.columns, key, &Column::name);
  const bool is_known = column != write.columns.end();
  const std::string type = (is_known ? column->declared : "text") + "[]";
  const std::string keys =
      is_known && has_zoned_part(*column) ? from_utc(to_utc("$1::text[]") + "::" + type) : "$1::text[]";
  return fmt::format("FROM {} WHERE {} = ANY ({}::{})", database.quoted_table(write.table), database.quoted(key), keys,
                     type);
}

// Those that draw from a sequence, and that the sheet lacks.
std::vector<const Column*> numbered_columns(const Write& write, const Sheet& sheet) {
  std::vector<const Column*> columns;
  for (std::size_t i = 0; i < write.columns.size(); ++i)
    if (!write.columns[i].next_number.empty() && std::ranges::count(sheet.columns, i) == 0)
      columns.push_back(&write.columns[i]);
  return columns;
}

std::string on_conflict(const std::string& quoted_key, const std::vector<std::string>& updates, bool keeps_newer) {
  if (updates.empty()) return fmt::format(" ON CONFLICT ({}) DO NOTHING", quoted_key);
  return fmt::format(" ON CONFLICT ({}) DO UPDATE SET {}{}", quoted_key, fmt::join(updates, ", "),
                     keeps_newer ? fmt::format(" WHERE (EXCLUDED.{0} < target.{0}) IS NOT TRUE", window_column) : "");
}

// One INSERT from an array per column. If it `upserts`, each key may occur once: ON CONFLICT cannot change a row twice.
Outcome insert_arrays(Postgres& database, const Write& write, const Sheet& sheet, const std::string& key,
                      bool upserts) {
  std::vector<std::string> values, arrays, aliases, updates;
  std::string names = column_list(database, write, sheet), key_value, numbers;
  ArrayParameters parameters;
  for (std::size_t i = 0; i < sheet.columns.size(); ++i) {
    const Column& column = write.columns[sheet.columns[i]];
    const bool doubles = column.type == Type::float64;
    aliases.push_back(fmt::format("c{}", i));
    values.push_back(converted(column, "u." + aliases.back(), key));
    if (column.name == key) key_value = "given." + aliases.back();
    arrays.push_back(fmt::format("${}::{}[]", i + 1, doubles ? "float8" : "text"));
    if (column.name != key) updates.push_back(fmt::format("{0} = EXCLUDED.{0}", database.quoted(column.name)));
    doubles ? parameters.add_doubles(sheet, i) : parameters.add_texts(sheet, i);
  }
  if (upserts && !key_value.empty())
    for (const Column* column : numbered_columns(write, sheet)) {
      names += ", " + database.quoted(column->name);
      numbers += ", " + kept_number(database, write, *column, key, key_value);
    }
  // The alias allows a table called "excluded".
  std::string sql = fmt::format(
      "INSERT INTO {0} AS target ({1}){2} SELECT given.*{3} FROM (SELECT {4} FROM unnest({5}) AS u({6})) AS given({6})",
      database.quoted_table(write.table), names, upserts ? " OVERRIDING SYSTEM VALUE" : "", numbers,
      fmt::join(values, ", "), fmt::join(arrays, ", "), fmt::join(aliases, ", "));
  if (upserts) sql += on_conflict(database.quoted(key), updates, write.keeps_newer_windows);
  return outcome_of(database, parameters.run(database.get(), sql));
}

// VALUES is the only form that can say DEFAULT for one row and not for the next.
Outcome insert_values(Postgres& database, const Write& write, const std::string& key, std::size_t begin,
                      std::size_t end) {
  const Sheet& sheet = write.sheet;
  std::string sql = fmt::format("INSERT INTO {} ({}) VALUES ", database.quoted_table(write.table),
                                column_list(database, write, sheet));
  std::vector<const char*> values;
  std::vector<int> sizes;
  for (std::size_t row = begin; row < end; ++row) {
    sql += row == begin ? "(" : ",(";
    for (std::size_t i = 0; i < sheet.columns.size(); ++i) {
      const Cell& cell = sheet.row(row)[i];
      if (cell.data == nullptr) {
        sql += cell.omitted() ? "DEFAULT," : "NULL,";
        continue;
      }
      values.push_back(cell.data);
      sizes.push_back(static_cast<int>(cell.size));
      sql += converted(write.columns[sheet.columns[i]], fmt::format("${}::text", values.size()), key) + ",";
    }
    sql.back() = ')';
  }
  const std::vector<int> binary(values.size(), 1);
  return outcome_of(database, PostgresResult(PQexecParams(database.get(), sql.c_str(), static_cast<int>(values.size()),
                                                          nullptr, values.data(), sizes.data(), binary.data(), 0)));
}

Outcome insert_rows(Postgres& database, const Write& write, const std::string& key) {
  constexpr std::size_t cells_per_statement = 4'000;
  const Sheet& sheet = write.sheet;
  if (sheet.columns.empty()) {
    const std::string sql = fmt::format("INSERT INTO {} SELECT FROM generate_series(1, {})",
                                        database.quoted_table(write.table), sheet.rows.size());
    return outcome_of(database, PostgresResult(PQexec(database.get(), sql.c_str())));
  }
  if (!sheet.uneven) return insert_arrays(database, write, sheet, key, false);
  Outcome outcome;
  const std::size_t step = cells_per_statement / sheet.columns.size();
  for (std::size_t row = 0; row < sheet.rows.size() && outcome.write_status == WriteStatus::written; row += step)
    outcome = insert_values(database, write, key, row, std::min(row + step, sheet.rows.size()));
  return outcome;
}

// Rows with and without a key need a statement each, because only plain = can use the index.
Outcome delete_windows(Postgres& database, const Write& write, const Column& key, bool with_keys) {
  std::vector<std::string> windows;
  std::vector<std::string_view> keys, queries;
  for (const Replaced& rows : write.replaced) {
    if (rows.key.has_value() != with_keys) continue;
    const std::string_view name = rows.key.value_or("");
    // No row has a key that its column cannot hold.
    if (with_keys && (name.find('\0') != std::string_view::npos || !fit(key, {Json::string, name, name}))) continue;
    windows.push_back(std::to_string(rows.window_ms));
    keys.push_back(name);
    queries.push_back(rows.query);
  }
  if (windows.empty()) return {};
  ArrayParameters parameters;
  parameters.add_texts(std::vector<std::string_view>(windows.begin(), windows.end()));
  parameters.add_texts(keys);
  parameters.add_texts(queries);
  const std::string sql = fmt::format(
      "DELETE FROM {} AS target USING unnest($1::text[], $2::text[], $3::text[]) AS u(w, k, q) "
      "WHERE target.{} = u.w::bigint AND target.{} {}{}",
      database.quoted_table(write.table), window_column, database.quoted(key.name),
      with_keys ? "= " + converted(key, "u.k", key.name) : "IS NULL",
      queries.front().empty() ? "" : fmt::format(" AND target.{} = u.q", query_column));
  return outcome_of(database, parameters.run(database.get(), sql));
}

bool suits_copy(const Write& write, const std::string& key) {
  const auto needs_sql = [&](std::size_t i) {
    return write.columns[i].structured() || may_lack_zone(write.columns[i], key);
  };
  const auto& columns = write.sheet.columns;
  return !write.sheet.uneven && !columns.empty() && std::none_of(columns.begin(), columns.end(), needs_sql);
}

}  // namespace

Outcome append_rows(Postgres& database, const Write& write, const std::string& key, bool may_copy) {
  Slice next = write.sheet.rows.empty() ? Slice::end : Slice::more;
  while (next == Slice::more) {
    const bool copies = may_copy && suits_copy(write, key);
    Outcome outcome = copies ? copy_rows(database, write, next) : insert_rows(database, write, key);
    if (outcome.write_status != WriteStatus::written) return outcome;
    if (!copies) next = next_slice(write);
  }
  return {next == Slice::abandon ? WriteStatus::rejected : WriteStatus::written};
}

Outcome upsert_rows(Postgres& database, const Write& write, const std::string& key) {
  if (!write.sheet.uneven) return insert_arrays(database, write, write.sheet, key, true);
  for (const Sheet& part : split(write.sheet))
    if (auto outcome = insert_arrays(database, write, part, key, true); outcome.write_status != WriteStatus::written)
      return outcome;
  return {};
}

Outcome delete_rows(Postgres& database, const Write& write, const std::string& key) {
  ArrayParameters parameters;
  parameters.add_texts(write.deleted);
  return outcome_of(database, parameters.run(database.get(), "DELETE " + rows_with_keys(database, write, key)));
}

Outcome delete_replaced(Postgres& database, const Write& write, const std::string& key) {
  const auto column = std::ranges::find(write.columns, key, &Column::name);
  ASSERT(column != write.columns.end());  // The sink revises only tables that have the key's column.
  const Outcome outcome = delete_windows(database, write, *column, true);
  return outcome.write_status == WriteStatus::written ? delete_windows(database, write, *column, false) : outcome;
}

Outcome check_deleted(Postgres& database, const Write& write, const std::string& key, bool row_security) {
  const Sheet& sheet = write.sheet;
  std::set<std::string_view> gone(write.deleted.begin(), write.deleted.end());
  bool respelt = false;
  for (std::size_t i = 0; i < sheet.columns.size() && !sheet.rows.empty(); ++i) {
    const Column& column = write.columns[sheet.columns[i]];
    if (column.name != key) continue;
    respelt = column.declared != "text" && column.declared != "character varying";
    for (std::size_t row = 0; row < sheet.rows.size(); ++row) gone.erase(sheet.row(row)[i].text());
  }
  if (gone.empty() || (!respelt && !row_security)) return {};
  ArrayParameters parameters;
  parameters.add_texts(std::vector(gone.begin(), gone.end()));
  const auto result = parameters.run(database.get(), "SELECT " + rows_with_keys(database, write, key));
  if (PQresultStatus(result.get()) != PGRES_TUPLES_OK) return database.classify_error(result.get());
  if (PQntuples(result.get()) == 0) return {};
  return {WriteStatus::rejected, "the row is still there: row-level security does not let this user delete it",
          Blame::either};
}

}  // namespace edgelog::connect
