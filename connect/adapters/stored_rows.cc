// StoredRows of PostgreSQL and SQLite.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "connect/adapters/postgres_store.h"
#include "connect/adapters/sqlite_store.h"
#include "connect/adapters/sqlite_table.h"

namespace edgelog::connect {
namespace {

// A policy that hides rows from this user then fails the statement, instead of sparing them. Not every server has the
// last three limits.
constexpr const char* begin_erasing_sql = R"(BEGIN; SET LOCAL statement_timeout = 0; SET LOCAL row_security = off;
    SET LOCAL TimeZone = 'UTC'; SELECT set_config(name, '0', true) FROM pg_settings WHERE name IN ('transaction_timeout',
    'idle_in_transaction_session_timeout', 'timescaledb.max_tuples_decompressed_per_dml_transaction'))";

constexpr std::size_t day_bytes = std::string_view("2026-01-31").size();

// With `day_column`, it begins with the row's day.
std::string postgres_fingerprint(const Postgres& database, const std::vector<Column>& columns,
                                 const std::string& day_column) {
  std::vector<std::string> names;
  for (const Column& column : columns) names.push_back(database.quoted(column.name));
  const std::string day = day_column.empty() ? "" : fmt::format("to_char({}, 'YYYY-MM-DD') || ", day_column);
  return fmt::format("({}encode(sha256(textsend(ROW({})::text)), 'hex'))", day, fmt::join(names, ", "));
}

// The quoted column by whose times TimescaleDB divides the table. Empty for any other table.
Result<std::string> hypertable_time_column(Postgres& database, const std::string& table) {
  const auto is_installed = TAKE(database.value(R"(SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      WHERE nspname = 'timescaledb_information' AND relname = 'dimensions')"));
  if (is_installed.empty()) return std::string();
  return database.value(R"(SELECT quote_ident(column_name) FROM timescaledb_information.dimensions
      JOIN pg_namespace n ON nspname = hypertable_schema
      JOIN pg_class c ON relnamespace = n.oid AND relname = hypertable_name
      WHERE c.oid = to_regclass($1) AND dimension_number = 1
      AND column_type IN ('timestamptz'::regtype, 'timestamp'::regtype, 'date'::regtype))",
                        {database.quoted_table(table)});
}

// TimescaleDB keeps their rows in tables of its own, which no dependency of PostgreSQL links to this one.
Result<TextRows> continuous_aggregates_of(Postgres& database, const std::string& table) {
  const auto time_column = TAKE(hypertable_time_column(database, table));
  if (time_column.empty()) return TextRows();
  return database.rows(R"(SELECT view_schema || '.' || view_name FROM timescaledb_information.continuous_aggregates
      WHERE to_regclass(format('%I.%I', hypertable_schema, hypertable_name)) = to_regclass($1) ORDER BY 1)",
                       {database.quoted_table(table)});
}

// The table itself, or else one of its partitions or children. Empty if all have a replica identity.
Result<std::string> first_without_identity(Postgres& database, const std::string& table) {
  return database.value(R"(WITH RECURSIVE members (oid, depth) AS (SELECT to_regclass($1)::oid, 0
        UNION ALL SELECT inhrelid, depth + 1 FROM pg_inherits JOIN members ON inhparent = members.oid)
      SELECT oid::regclass FROM members JOIN pg_class USING (oid) WHERE relkind = 'r' AND relreplident <> 'f'
      AND pg_get_replica_identity_index(oid) IS NULL ORDER BY depth LIMIT 1)",
                        {database.quoted_table(table)});
}

Result<std::vector<std::string>> first_cells(Result<TextRows> rows) {
  TRY(rows);
  std::vector<std::string> cells;
  for (auto& row : *rows) cells.push_back(std::move(row.front()));
  return cells;
}

Status fetch_cursor(Postgres& database, std::size_t columns, const StoredRows::Visit& visit) {
  std::vector<std::optional<std::string_view>> cells(columns);
  for (;;) {
    const auto page = database.run("FETCH 2000 FROM edgelog_rows");
    TRY(page);
    const auto cell = [&page](int row, std::size_t column) -> std::optional<std::string_view> {
      if (PQgetisnull(page->get(), row, static_cast<int>(column)) != 0) return std::nullopt;
      return PQgetvalue(page->get(), row, static_cast<int>(column));
    };
    if (PQntuples(page->get()) == 0) return Ok{};
    for (int row = 0; row < PQntuples(page->get()); ++row) {
      std::ranges::generate(cells, [&, column = std::size_t{0}]() mutable { return cell(row, ++column); });
      TRY(visit(cell(row, 0).value_or(""), cells));
    }
  }
}

// Without the table, SQLite takes an unknown name for a string.
std::string sqlite_column(const std::string& table, const Column& column) {
  return sqlite::identifier(table) + '.' + sqlite::identifier(column.name);
}

// SQLite has no hash function, and quote() would end a text at its first NUL. Without the groups, the expression for a
// wide table would be deeper than SQLite allows.
std::string sqlite_fingerprint(const std::string& table, const std::vector<Column>& columns) {
  constexpr std::size_t group_columns = 32;
  std::vector<std::string> groups;
  for (const auto group : columns | std::views::chunk(group_columns)) {
    std::vector<std::string> parts;
    for (const Column& column : group)
      parts.push_back(
          fmt::format("iif(typeof({0}) = 'text', 't' || hex({0}), quote({0}))", sqlite_column(table, column)));
    groups.push_back(fmt::format("({})", fmt::join(parts, " || ',' || ")));
  }
  return fmt::format("{}", fmt::join(groups, " || ',' || "));
}

}  // namespace

class PostgresStore::RowAccess final : public StoredRows {
 public:
  explicit RowAccess(PostgresStore& store) : store_(store), database_(store.database_) {}

  Result<bool> has_table(const std::string& table) override {
    TRY(store_.connect());
    const auto found = TAKE(database_.value("SELECT to_regclass($1) IS NOT NULL", {database_.quoted_table(table)}));
    return found == "t";
  }

  Result<Description> describe(const std::string& table) override {
    auto columns = TAKE(read_columns(database_, table));
    auto own = TAKE(store_.read_own(table));
    return Description{std::move(columns), "", std::move(own)};
  }

  Result<std::vector<std::string>> marked_tables() override {
    return first_cells(database_.rows(R"(SELECT DISTINCT nspname || '.' || relname FROM pg_description
        JOIN pg_class c ON classoid = 'pg_class'::regclass AND c.oid = objoid JOIN pg_namespace n ON n.oid = relnamespace
        WHERE description = $1 AND relkind IN ('r', 'p') AND NOT relispartition AND pg_has_role(relowner, 'USAGE'))",
                                      {device_time_comment}));
  }

  Result<std::vector<OtherCopy>> copies_of(const std::string& table) override {
    const auto views = TAKE(first_cells(database_.rows(R"(WITH RECURSIVE readers (oid) AS (SELECT to_regclass($1)::oid
          UNION SELECT ev_class FROM readers JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = readers.oid
          JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND r.oid = objid)
        SELECT oid::regclass FROM readers JOIN pg_class USING (oid) WHERE relkind = 'm' ORDER BY relname)",
                                                       {database_.quoted_table(table)})));
    std::vector<OtherCopy> copies;
    for (const std::string& view : views)
      copies.push_back({fmt::format("What the materialized view {} has of table {}", view, table),
                        fmt::format("run `REFRESH MATERIALIZED VIEW {}`", view)});
    const auto aggregates = TAKE(first_cells(continuous_aggregates_of(database_, table)));
    for (const std::string& view : aggregates)
      copies.push_back({fmt::format("What the continuous aggregate {} has of table {}", view, table),
                        "call refresh_continuous_aggregate() for the period that the table still has, on it and on "
                        "any aggregate that reads it"});
    return copies;
  }

  Status scan(const std::string& table, const std::vector<Column>& columns, const Visit& visit) override {
    day_column_ = TAKE(hypertable_time_column(database_, table));
    std::string selected = postgres_fingerprint(database_, columns, day_column_);
    for (const Column& column : columns)
      selected += fmt::format(", to_json({}) #>> '{{}}'", database_.quoted(column.name));
    const auto declared = database_.run(fmt::format("{}; DECLARE edgelog_rows NO SCROLL CURSOR FOR SELECT {} FROM {}",
                                                    begin_erasing_sql, selected, database_.quoted_table(table)));
    Status status = declared ? fetch_cursor(database_, columns.size(), visit) : declared.error();
    store_.back({});
    return status;
  }

  // TimescaleDB decompresses all that a condition on the time does not exclude. So a hypertable loses its rows day by
  // day, and other days stay compressed.
  Result<std::int64_t> erase_rows(const std::string& table, const std::vector<Column>& columns,
                                  std::span<const std::string> fingerprints) override {
    const auto go_together = [this](const std::string& a, const std::string& b) {
      return day_column_.empty() || a.compare(0, day_bytes, b, 0, day_bytes) == 0;
    };
    std::int64_t deleted = 0;
    for (const auto part : fingerprints | std::views::chunk_by(go_together)) {
      std::string deletion =
          fmt::format("DELETE FROM {} WHERE {} IN (SELECT unnest({}::text[]))", database_.quoted_table(table),
                      postgres_fingerprint(database_, columns, day_column_),
                      database_.literal(fmt::format("{{{}}}", fmt::join(part, ","))));
      if (const std::string day = part.front().substr(0, day_bytes); !day_column_.empty())
        deletion += fmt::format(" AND {0} >= {1} AND {0} <= {2}", day_column_, database_.literal(day),
                                database_.literal(day + " 23:59:59.999999"));
      deleted += TAKE(delete_rows(table, deletion));
    }
    return deleted;
  }

  // VACUUM FULL locks out the table's readers, so its moment is the owner's choice. ANALYZE replaces the sampled
  // values.
  std::string files_step(const std::string& table) const override {
    return fmt::format(
        "run `VACUUM FULL ANALYZE {}`; PostgreSQL's WAL keeps them until later writes reuse its files, and archives "
        "and backups until you delete those",
        database_.quoted_table(table));
  }

 private:
  Result<std::int64_t> transact(const std::string& deletion, std::string& state) {
    const auto run = [&]() -> Result<std::int64_t> {
      TRY(database_.run(begin_erasing_sql));
      const auto deleted = TAKE(database_.run(deletion, &state));
      TRY(database_.run("COMMIT"));
      return number_in<std::int64_t>(PQcmdTuples(deleted.get()));
    };
    auto deleted = run();
    if (!deleted) store_.back({});
    return deleted;
  }

  // PostgreSQL refuses DELETE on a published table without a replica identity, and a table of events has no key.
  Result<std::int64_t> delete_rows(const std::string& table, const std::string& deletion) {
    std::string state;
    auto deleted = transact(deletion, state);
    if (state != "55000") return deleted;
    for (std::string altered;;) {
      const auto member = TAKE(first_without_identity(database_, table));
      if (member.empty() || member == altered) return transact(deletion, state);
      const std::string remedy = fmt::format("ALTER TABLE {} REPLICA IDENTITY FULL", member);
      if (const Status done = store_.alter(remedy, state); !done)
        return Error{Code::io, fmt::format("table {} is published, so run `{}`, which the sink could not: {}", table,
                                           remedy, done.error().what)};
      altered = member;
    }
  }

  PostgresStore& store_;
  Postgres& database_;
  std::string day_column_;  // as of the last scan
};

StoredRows* PostgresStore::stored_rows() {
  if (!row_access_) row_access_ = std::make_unique<RowAccess>(*this);
  return row_access_.get();
}

class SqliteStore::RowAccess final : public StoredRows {
 public:
  explicit RowAccess(SqliteStore& store) : store_(store), database_(store.database_) {}

  Result<bool> has_table(const std::string& table) override {
    TRY(store_.connect());
    const auto definition = TAKE(store_.version(table));
    return !definition.empty();
  }

  Result<Description> describe(const std::string& table) override { return store_.describe(table, {}); }

  Result<std::vector<std::string>> marked_tables() override {
    return first_cells(
        store_.rows("SELECT name FROM sqlite_schema WHERE type = 'table' AND instr(sql, ?)", device_time_comment));
  }

  Status scan(const std::string& table, const std::vector<Column>& columns, const Visit& visit) override {
    std::string selected;
    for (const Column& column : columns) selected += sqlite_column(table, column) + ", ";
    auto query = TAKE(database_.prepare(
        fmt::format("SELECT {}{} FROM {}", selected, sqlite_fingerprint(table, columns), sqlite::identifier(table))));
    std::vector<std::optional<std::string_view>> cells(columns.size() + 1);
    std::vector<std::string> kept(cells.size());
    auto more = query.step();
    for (; more && *more; more = query.step()) {
      for (std::size_t i = 0; i < cells.size(); ++i) cells[i] = sqlite_cell(query, static_cast<int>(i), kept[i]);
      TRY(visit(cells.back().value_or(""), Cells(cells).first(columns.size())));
    }
    TRY(more);
    return Ok{};
  }

  // A fingerprint has no character that JSON would escape.
  Result<std::int64_t> erase_rows(const std::string& table, const std::vector<Column>& columns,
                                  std::span<const std::string> fingerprints) override {
    TRY(database_.execute("PRAGMA secure_delete = ON"));
    auto statement =
        TAKE(database_.prepare(fmt::format("DELETE FROM {} WHERE {} IN (SELECT value FROM json_each(?))",
                                           sqlite::identifier(table), sqlite_fingerprint(table, columns))));
    const std::string list = fmt::format("[\"{}\"]", fmt::join(fingerprints, "\",\""));
    TRY(statement.bind(1, list).run());
    return database_.changes();
  }

  // A reader with an open transaction keeps the WAL, which files_step() allows for.
  Status drop_deleted_bytes() override { return database_.execute("PRAGMA wal_checkpoint(TRUNCATE)"); }

  // Pages that SQLite has rearranged can keep parts of rows. VACUUM changes rowids, on which the owner may rely.
  std::string files_step(const std::string&) const override {
    return fmt::format(
        "the sink has overwritten the rows; for any fragments, run `VACUUM; PRAGMA "
        "wal_checkpoint(TRUNCATE)` in {}",
        store_.path_);
  }

 private:
  SqliteStore& store_;
  sqlite::Database& database_;
};

StoredRows* SqliteStore::stored_rows() {
  if (!row_access_) row_access_ = std::make_unique<RowAccess>(*this);
  return row_access_.get();
}

}  // namespace edgelog::connect
