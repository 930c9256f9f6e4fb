// StoredRows of PostgreSQL and SQLite.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "connect/adapters/postgres_store.h"
#include "connect/adapters/sqlite_store.h"
#include "connect/adapters/sqlite_table.h"

namespace edgelog::connect {
namespace {

// A policy that hides rows from this user then fails the statement, instead of sparing them.
constexpr const char* begin_erasing_sql =
    "BEGIN; SET LOCAL statement_timeout = 0; SET LOCAL row_security = off; SET LOCAL TimeZone = 'UTC'";

std::string postgres_fingerprint(const Postgres& database, const std::vector<Column>& columns) {
  std::vector<std::string> names;
  for (const Column& column : columns) names.push_back(database.quoted(column.name));
  return fmt::format("encode(sha256(textsend(ROW({})::text)), 'hex')", fmt::join(names, ", "));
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

// SQLite has no hash function, and quote() would end a text at its first NUL.
std::string sqlite_fingerprint(const std::string& table, const std::vector<Column>& columns) {
  std::vector<std::string> parts;
  for (const Column& column : columns)
    parts.push_back(
        fmt::format("iif(typeof({0}) = 'text', 't' || hex({0}), quote({0}))", sqlite_column(table, column)));
  return fmt::format("{}", fmt::join(parts, " || ',' || "));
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

  Status scan(const std::string& table, const std::vector<Column>& columns, const Visit& visit) override {
    std::string selected = postgres_fingerprint(database_, columns);
    for (const Column& column : columns)
      selected += fmt::format(", to_json({}) #>> '{{}}'", database_.quoted(column.name));
    const auto declared = database_.run(fmt::format("{}; DECLARE edgelog_rows NO SCROLL CURSOR FOR SELECT {} FROM {}",
                                                    begin_erasing_sql, selected, database_.quoted_table(table)));
    Status status = declared ? fetch_cursor(database_, columns.size(), visit) : declared.error();
    store_.back({});
    return status;
  }

  Result<std::int64_t> erase_rows(const std::string& table, const std::vector<Column>& columns,
                                  std::span<const std::string> fingerprints) override {
    const auto transact_deletion = [&]() -> Result<std::int64_t> {
      TRY(database_.run(begin_erasing_sql));
      const auto deleted =
          TAKE(database_.run(fmt::format("DELETE FROM {} WHERE {} IN (SELECT unnest($1::text[]))",
                                         database_.quoted_table(table), postgres_fingerprint(database_, columns)),
                             std::vector{fmt::format("{{{}}}", fmt::join(fingerprints, ","))}));
      TRY(database_.run("COMMIT"));
      return number_in<std::int64_t>(PQcmdTuples(deleted.get()));
    };
    auto deleted = transact_deletion();
    if (!deleted) store_.back({});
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
  PostgresStore& store_;
  Postgres& database_;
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
