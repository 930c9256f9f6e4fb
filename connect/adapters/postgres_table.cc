#include "connect/adapters/postgres_table.h"

#include <fmt/format.h>

#include <array>

#include "common/base/log.h"
#include "common/text/utf8.h"
#include "connect/adapters/postgres_slot.h"

namespace edgelog::connect {
namespace {

// SQL for a FROM list, whose table t has what this user may read. Without a right to any column, the server refuses it.
//
// A view or a policy may depend on the server's zone, but keys and JSON are written in UTC. So such rows are all found
// first, and counting them switches the zone for the rest of the statement.
Result<std::string> visible_rows(Postgres& database, const std::string& table) {
  const auto found = TAKE(database.rows(R"(SELECT relkind NOT IN ('r', 'p', 'm') OR relrowsecurity,
      (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
       WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND NOT has_table_privilege(c.oid, 'SELECT')
       AND has_column_privilege(c.oid, attnum, 'SELECT'))
      FROM pg_class c WHERE oid = to_regclass($1))",
                                        {table}));
  const bool computed = !found.empty() && found.front()[0] == "t";
  const std::string columns = found.empty() ? "" : found.front()[1];
  TRY(database.run(computed ? "SET TimeZone TO DEFAULT" : "SET TimeZone = 'UTC'"));
  if (!computed && columns.empty()) return table + " t";
  const std::string select = fmt::format("SELECT {} FROM {}", columns.empty() ? "*" : columns, table);
  if (!computed) return fmt::format("({}) t", select);
  return fmt::format(R"((WITH seen AS ({}) SELECT * FROM seen
      WHERE (SELECT set_config('TimeZone', CASE WHEN count(*) >= 0 THEN 'UTC' END, true) FROM seen) IS NOT NULL) t)",
                     select);
}

}  // namespace

Result<std::vector<KeyPart>> key_parts(Postgres& database, const std::string& table, const std::string& key) {
  if (!key.empty()) return parse_key(key);
  const auto result = TAKE(database.run(
      "SELECT a.attname FROM pg_index i, unnest(i.indkey::smallint[]) WITH ORDINALITY k(number, place), pg_attribute a "
      "WHERE i.indrelid = to_regclass($1) AND i.indisprimary AND a.attrelid = i.indrelid AND a.attnum = k.number "
      "AND k.place <= i.indnkeyatts ORDER BY k.place",
      {database.quoted_table(table)}));
  std::vector<std::string> columns;
  for (int row = 0; row < PQntuples(result.get()); ++row) columns.emplace_back(PQgetvalue(result.get(), row, 0));
  if (!columns.empty()) return key_of(columns);
  return lacks_primary_key(table);
}

std::string key_expression(const Postgres& database, const std::vector<KeyPart>& parts, const std::string& from) {
  std::string sql;
  for (const auto& [is_column, text] : parts) {
    if (!sql.empty()) sql += " || ";
    sql += is_column ? fmt::format("{}.{}::text", from, database.quoted(text)) : database.literal(text);
  }
  return sql;
}

std::string_view encoding_problem(std::string_view row) {
  return text::valid_utf8(row) == row.size() ? "" : "the row has text that is not UTF-8";
}

Status read_rows(Postgres& database, const CodePage& code_page, const std::vector<KeyPart>& key,
                 const std::string& from, const TableReader::Row& row) {
  // A cast, because convert_to() refuses a text that is damaged.
  const auto sent = [&](const std::string& text) {
    return code_page.has_gaps() ? fmt::format(R"(pg_catalog.replace(({}) COLLATE "C", '\', '\\')::bytea)", text) : text;
  };
  // A bare t would mean a column of that name. OFFSET keeps the server from making the JSON twice.
  const std::string sql = fmt::format(
      "SELECT k, CASE WHEN octet_length(j) <= {} THEN j END FROM (SELECT {}, {} FROM {} OFFSET 0) r(k, j)",
      row_bytes_max, sent(key_expression(database, key, "t")), sent("pg_catalog.row_to_json(t.*)::text"), from);
  Status status = Ok{};
  constexpr int binary = 1;  // text and bytea come as they are
  if (PQsendQueryParams(database.get(), sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, binary) == 0 ||
      PQsetSingleRowMode(database.get()) == 0)
    status = Error{Code::io, "database: " + database.message(nullptr)};
  std::array<std::string, 2> converted;
  while (PostgresResult result{status ? PQgetResult(database.get()) : nullptr}) {
    const auto text = [&](int column) -> std::string_view {
      const std::string_view value = PQgetvalue(result.get(), 0, column);
      if (!code_page.has_gaps()) return value;
      return converted.at(static_cast<std::size_t>(column)) = code_page.to_utf8(value);
    };
    if (PQresultStatus(result.get()) == PGRES_TUPLES_OK) continue;  // the end
    if (PQresultStatus(result.get()) != PGRES_SINGLE_TUPLE)
      status = Error{sqlstate(result.get()).starts_with("42") ? Code::invalid : Code::io,
                     "database: " + database.message(result.get())};
    else if (const std::string_view json = text(1); PQgetisnull(result.get(), 0, 0) != 0)
      status = row({std::nullopt, json});
    else
      status = row({text(0), json, json.empty() ? large_row_problem : encoding_problem(json)});
  }
  if (!status) database.disconnect();  // discards the rest of the answer
  return status;
}

// A source that was switched from "changes" to "compare" has left its slot, which fills the disk.
void PostgresTable::watch_old_slot() {
  PostgresSlot slot(database_, connector_);
  const auto bytes = slot.abandoned_bytes();
  may_have_slot_ = bytes && *bytes > 0;
  if (may_have_slot_ && retained_wal_.value() == 0)
    LOG(warning, "{0}: nobody reads the replication slot {1}, so PostgreSQL keeps all WAL: run --remove-source {0}",
        connector_, slot.name());
  retained_wal_.set(may_have_slot_ ? *bytes : 0);
}

Status PostgresTable::read(const Row& row) {
  TRY(database_.connect());
  // Reading a large table takes as long as the log takes to accept its rows. In a deadlock we give up before
  // PostgreSQL, after a second, picks a victim.
  TRY(database_.run("SET statement_timeout = 0; SET lock_timeout = '500ms'"));
  TRY(code_page_.load(database_));
  if (may_have_slot_) watch_old_slot();
  const auto parts = TAKE(key_parts(database_, table_, key_));
  const auto from = TAKE(visible_rows(database_, database_.quoted_table(table_)));
  return read_rows(database_, code_page_, parts, from, row);
}

}  // namespace edgelog::connect
