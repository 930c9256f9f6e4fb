#include "connect/adapters/sqlite_store.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/base/log.h"
#include "common/text/strings.h"
#include "connect/core/event_columns.h"
#include "connect/core/fit.h"
#include "connect/core/on_create.h"
#include "connect/core/violation.h"

namespace edgelog::connect {
namespace {

// By the words in a declaration, as SQLite itself does: https://www.sqlite.org/datatype3.html, 3.1. A value that does
// not fit would be stored as a text there.
Type type_declared(std::string declared, bool strict) {
  std::transform(declared.begin(), declared.end(), declared.begin(),
                 [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; });
  const auto has = [&](const char* word) { return declared.find(word) != std::string::npos; };
  if (has("BOOL")) return Type::boolean;
  if (has("INT")) return Type::int64;
  if (has("CHAR") || has("CLOB") || has("TEXT")) return Type::text;
  if (has("BLOB") || declared.empty() || (strict && declared == "ANY")) return Type::any;
  if (has("REAL") || has("FLOA") || has("DOUB")) return Type::float64;
  return has("NUM") || has("DEC") ? Type::number : Type::number_or_text;
}

const char* sqlite_declaration(Type type) {
  switch (type) {
    case Type::float64: return "REAL";
    case Type::int64: return "INTEGER";
    case Type::boolean: return "BOOLEAN";
    default: return "TEXT";
  }
}

// "\x00ff", as a source writes a blob.
std::optional<std::string> blob_in(std::string_view text) {
  return text.starts_with("\\x") ? text::from_hex(text.substr(2)) : std::nullopt;
}

// How a value is stored in a column that has no single type. A number that a double would change stays text.
Type storage_of(Type type, const Cell& cell) {
  if (type != Type::number && type != Type::number_or_text && type != Type::any) return type;
  if (type == Type::any && cell.kind == Json::boolean) return Type::boolean;
  if (type != Type::number && cell.kind != Json::number) return Type::text;
  if (std::to_string(number_in<std::int64_t>(cell.text())) == cell.text()) return Type::int64;
  return double_keeps(cell.text()) ? Type::float64 : Type::text;
}

void bind_text(sqlite::Statement& statement, int index, const Column& column, std::string_view text) {
  const auto blob =
      column.type == Type::any && folded(column.declared, true).ends_with("blob") ? blob_in(text) : std::nullopt;
  if (!blob)
    statement.bind(index, text);
  else if (blob->empty())
    sqlite3_bind_zeroblob(statement.handle(), index, 0);
  else
    sqlite3_bind_blob64(statement.handle(), index, blob->data(), blob->size(), SQLITE_TRANSIENT);
}

void bind_cell(sqlite::Statement& statement, int index, const Column& column, const Cell& cell) {
  if (cell.data == nullptr) {
    statement.bind_null(index);
    return;
  }
  switch (storage_of(column.type, cell)) {
    case Type::boolean: statement.bind(index, static_cast<std::int64_t>(cell.text() == "true" ? 1 : 0)); break;
    case Type::int64: statement.bind(index, number_in<std::int64_t>(cell.text())); break;
    case Type::float64: statement.bind_real(index, number_in<double>(cell.text())); break;
    default: bind_text(statement, index, column, cell.text());
  }
}

std::string marked_column(const EventColumn& column) {
  return fmt::format(", {} /* {} */ TEXT", column.name, event_column_comment);
}

}  // namespace

SqliteStore::SqliteStore(std::string path, Settings settings) : path_(std::move(path)), settings_(std::move(settings)) {
  settings_.rules.ignores_case = true;
  settings_.rules.reserved = {"rowid", "_rowid_"};  // such a column would change what the owner's statements mean
}

Status SqliteStore::connect() {
  if (database_.handle() != nullptr) return Ok{};
  // A trial makes no file: where there is none, it happens in memory.
  const bool in_memory = rehearses_ && ::access(path_.c_str(), F_OK) != 0;
  const std::size_t slash = path_.rfind('/');
  const std::string folder = slash == std::string::npos ? "." : path_.substr(0, slash + 1);
  if (in_memory && ::access(folder.c_str(), W_OK) != 0)
    return Error{Code::io, fmt::format("sqlite:{}: cannot write to {}: {}", path_, folder, std::strerror(errno))};
  auto opened = TAKE(sqlite::Database::open(in_memory ? ":memory:" : path_, {.busy_timeout_ms = 10'000}));
  database_ = std::move(opened);
  // A COMMIT in on_create would make a rehearsal permanent.
  if (rehearses_) sqlite3_commit_hook(database_.handle(), [](void*) { return 1; }, nullptr);
  auto status = prepare_offsets();
  if (!status) disconnect();
  return status;
}

Status SqliteStore::prepare_offsets() {
  // Readers go on while the sink writes. A file that belongs to somebody else keeps its journal mode.
  const auto tables = TAKE(database_.pragma("SELECT count(*) FROM sqlite_schema"));
  if (tables == 0 && !rehearses_) TRY(database_.execute("PRAGMA journal_mode = WAL"));
  // Each connection has to ask for foreign keys. If they are declared wrongly, no program can be using them.
  if (database_.prepare("PRAGMA foreign_key_check")) TRY(database_.execute("PRAGMA foreign_keys = ON"));
  TRY(database_.execute(R"(PRAGMA synchronous = FULL; BEGIN IMMEDIATE;
      CREATE TABLE IF NOT EXISTS edgelog_offsets (connector TEXT, topic TEXT, "partition" INTEGER,
      next INTEGER NOT NULL, PRIMARY KEY (connector, topic, "partition")) WITHOUT ROWID)"));
  if (!database_.prepare("SELECT last_record FROM edgelog_offsets"))
    TRY(database_.execute("ALTER TABLE edgelog_offsets ADD COLUMN last_record TEXT"));
  return rehearses_ ? Ok{} : database_.execute("COMMIT");
}

Result<std::vector<std::vector<std::string>>> SqliteStore::rows(const char* sql, const std::string& parameter) {
  auto query = TAKE(database_.prepare(sql));
  std::vector<std::vector<std::string>> all;
  auto more = query.bind(1, parameter).step();
  for (; more && *more; more = query.step()) {
    all.emplace_back();
    for (int i = 0; i < sqlite3_column_count(query.handle()); ++i)
      all.back().emplace_back(query.is_null(i) ? ""
                                               : reinterpret_cast<const char*>(sqlite3_column_text(query.handle(), i)));
  }
  TRY(more);
  return all;
}

Result<std::map<Place, Stored>> SqliteStore::offsets() {
  const auto found = TAKE(rows(
      "SELECT topic, \"partition\", next, last_record FROM edgelog_offsets WHERE connector = ?", settings_.connector));
  std::map<Place, Stored> offsets;
  for (const auto& row : found)
    offsets[{row[0], number_in<std::int32_t>(row[1])}] = {number_in<std::int64_t>(row[2]), row[3]};
  return offsets;
}

Status SqliteStore::begin_at(const Place& place, std::int64_t offset) {
  auto statement =
      TAKE(database_.prepare("INSERT INTO edgelog_offsets VALUES (?, ?, ?, ?, NULL) ON CONFLICT DO NOTHING"));
  return statement.bind(1, settings_.connector)
      .bind(2, place.topic)
      .bind(3, std::int64_t{place.partition})
      .bind(4, offset)
      .run();
}

Result<std::string> SqliteStore::version(const std::string& table) {
  const auto found = TAKE(rows("SELECT group_concat(sql) FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE", table));
  return found.front().front();
}

bool SqliteStore::is_strict(const std::string& table) {
  const auto found = rows("SELECT 1 FROM pragma_table_list(?) WHERE strict", table);
  return found && !found->empty();
}

Result<Description> SqliteStore::describe(const std::string& table, NewTable shape) {
  for (int tries = 0; tries < 2; ++tries) {
    const auto sql = TAKE(version(table));
    // An INTEGER PRIMARY KEY numbers itself.
    const auto found =
        TAKE(rows("SELECT name, type, dflt_value IS NOT NULL OR pk AND type LIKE 'integer', hidden > 0 FROM "
                  "pragma_table_xinfo(?)",
                  table));
    const auto own = TAKE(read_own(table, sql));
    Description description{{}, sql, own};
    const bool strict = is_strict(table);
    for (const auto& row : found)
      description.columns.push_back({row[0], type_declared(row[1], strict), row[1], 0, row[2] == "1", row[3] == "1"});
    if (!description.columns.empty()) return description;
    TRY(create(table, shape));
  }
  return Error{Code::not_found, fmt::format("table {} has no columns", table)};
}

// A table of 0.9 has only the comments in its `definition`, so it is noted while it still has them.
Result<std::optional<OwnTable>> SqliteStore::read_own(const std::string& table, const std::string& definition) {
  const auto listed = TAKE(version("edgelog_tables"));
  if (!listed.empty()) {
    const auto noted = TAKE(rows("SELECT event_columns FROM edgelog_tables WHERE name = lower(?)", table));
    if (!noted.empty()) return std::optional(OwnTable{text::split(noted.front().front(), ',')});
  }
  if (definition.find(device_time_comment) == std::string::npos) return std::optional<OwnTable>();
  OwnTable own;
  for (const EventColumn& column : event_columns)
    if (definition.find(marked_column(column)) != std::string::npos) own.event_columns.emplace_back(column.name);
  TRY(note_own(table, own));
  return std::optional(own);
}

Status SqliteStore::note_own(const std::string& table, const OwnTable& own) {
  TRY(database_.execute(own_tables_sql));
  auto statement = TAKE(database_.prepare("INSERT OR REPLACE INTO edgelog_tables VALUES (lower(?), ?)"));
  const std::string names = fmt::format("{}", fmt::join(own.event_columns, ","));
  return statement.bind(1, table).bind(2, names).run();
}

Status SqliteStore::create(const std::string& table, NewTable shape) {
  const TableRules& names = settings_.rules;
  std::string more_columns =
      names.add_device_time ? fmt::format(", {} TEXT, {} TEXT", device_time_column, device_clock_column) : "";
  if (shape.for_events)
    for (const EventColumn& column : event_columns_for(names, settings_.on_create))
      more_columns += marked_column(column);
  TRY(database_.execute("SAVEPOINT edgelog"));
  auto status = database_.execute(
      fmt::format("CREATE TABLE IF NOT EXISTS {} ({} TEXT{}, {} TEXT NOT NULL /* {} */, {} TEXT{})",
                  sqlite::identifier(table), sqlite::identifier(names.key), settings_.latest ? " PRIMARY KEY" : "",
                  sqlite::identifier(names.at), device_time_comment, sqlite::identifier(names.misfits), more_columns));
  if (status && shape.for_results)
    status = database_.execute(fmt::format("ALTER TABLE {0} ADD {1} INTEGER; ALTER TABLE {0} ADD {2} TEXT",
                                           sqlite::identifier(table), window_column, query_column));
  if (status && shape.for_results) status = add_window_index(table);
  if (status) status = note_own(table, settings_.own_table(shape));
  for (const std::string& more : settings_.on_create)
    if (status) status = database_.execute(with_table(more, table, sqlite::identifier(table)));
  if (!status) {
    if (!database_.execute("ROLLBACK TO edgelog; RELEASE edgelog")) disconnect();
    return status;
  }
  TRY(database_.execute("RELEASE edgelog"));
  LOG(info, "{}: created table {}", settings_.connector, table);
  return Ok{};
}

Status SqliteStore::add_columns(const std::string& table, const std::vector<Column>& columns) {
  const bool strict = is_strict(table);
  for (const Column& column : columns) {
    // A STRICT table has no BOOLEAN.
    const Type type = column.type == Type::boolean && strict ? Type::text : column.type;
    TRY(database_.execute(fmt::format("ALTER TABLE {} ADD COLUMN {} {}", sqlite::identifier(table),
                                      sqlite::identifier(column.name), sqlite_declaration(type))));
    LOG(info, "{}: added column {} to table {}", settings_.connector, column.name, table);
  }
  return Ok{};
}

Result<bool> SqliteStore::is_empty(const std::string& table) {
  const auto found =
      TAKE(database_.pragma(fmt::format("SELECT EXISTS (SELECT 1 FROM {})", sqlite::identifier(table)).c_str()));
  return found == 0;
}

Status SqliteStore::add_window_index(const std::string& table) {
  return database_.execute(fmt::format("CREATE INDEX {} ON {} ({}, {})", sqlite::identifier(table + " by window"),
                                       sqlite::identifier(table), window_column,
                                       sqlite::identifier(settings_.rules.key)));
}

Outcome SqliteStore::classify_error(const Status& status) const {
  if (status) return {};
  const std::string& reason = status.error().what;
  switch (const int code = sqlite3_extended_errcode(database_.handle())) {
    case SQLITE_CONSTRAINT_UNIQUE:
    case SQLITE_CONSTRAINT_PRIMARYKEY:
    case SQLITE_MISMATCH:
    case SQLITE_TOOBIG: return {WriteStatus::rejected, reason};
    case SQLITE_ERROR: return {WriteStatus::rejected, reason, Blame::either};  // of a function, such as malformed JSON
    default:
      return {(code & 0xff) == SQLITE_CONSTRAINT ? WriteStatus::rejected : WriteStatus::failed, reason, Blame::either};
  }
}

Outcome SqliteStore::write(const Write& write) {
  if (database_.handle() == nullptr) return {WriteStatus::failed, "the database is not open"};
  int moved = 0;
  sqlite3_file_control(database_.handle(), "main", SQLITE_FCNTL_HAS_MOVED, &moved);
  if (moved != 0) return {WriteStatus::failed, fmt::format("sqlite:{}: the file was replaced or removed", path_)};
  if (const auto begun = database_.execute(rehearses_ ? "SAVEPOINT edgelog" : "BEGIN IMMEDIATE"); !begun)
    return {WriteStatus::failed, begun.error().what};
  Outcome outcome = move(write.advances);
  const auto good = [&] { return outcome.write_status == WriteStatus::written; };
  if (const auto current = version(write.table); good() && (!current || *current != write.version))
    outcome = {WriteStatus::changed, fmt::format("table {} is being altered", write.table)};
  if (good() && !write.deleted.empty()) outcome = remove(write);
  if (good() && !write.replaced.empty()) outcome = remove_replaced(write);
  if (good()) outcome = insert(write);
  if (good() && !write.probe) outcome = classify_error(database_.execute(rehearses_ ? "RELEASE edgelog" : "COMMIT"));
  if (good() && !write.probe) return outcome;
  // RAISE(ROLLBACK) in a trigger has ended the transaction already.
  if (!rehearses_ && !database_.in_transaction()) return outcome;
  if (!database_.execute(rehearses_ ? "ROLLBACK TO edgelog; RELEASE edgelog" : "ROLLBACK")) disconnect();
  return outcome;
}

Outcome SqliteStore::move(const std::vector<Advance>& advances) {
  auto update =
      database_.prepare(R"(UPDATE edgelog_offsets SET next = ?, last_record = coalesce(nullif(?, ''), last_record)
      WHERE connector = ? AND topic = ? AND "partition" = ? AND next = ?)");
  if (!update) return {WriteStatus::failed, update.error().what};
  for (const auto& [place, before, after, last] : advances) {
    update->bind(1, after).bind(2, last).bind(3, settings_.connector).bind(4, place.topic);
    update->bind(5, std::int64_t{place.partition}).bind(6, before);
    if (const auto status = update->run(); !status) return {WriteStatus::failed, status.error().what};
    if (database_.changes() != 1) return {WriteStatus::fenced, "the stored offsets have changed"};
  }
  return {};
}

Result<sqlite::Statement> SqliteStore::prepare_insert(const Write& write, const std::vector<std::size_t>& cells) {
  const std::string into = fmt::format("INSERT INTO {} AS target", sqlite::identifier(write.table));
  if (cells.empty()) return database_.prepare(into + " DEFAULT VALUES");
  std::vector<std::string> names, updates;
  for (const std::size_t cell : cells) {
    names.push_back(sqlite::identifier(write.columns[write.sheet.columns[cell]].name));
    updates.push_back(fmt::format("{0} = excluded.{0}", names.back()));
  }
  std::string sql = fmt::format("{} ({}) VALUES ({})", into, fmt::join(names, ", "),
                                fmt::join(std::vector<std::string>(names.size(), "?"), ", "));
  if (settings_.latest)
    sql += fmt::format(" ON CONFLICT ({}) DO UPDATE SET {}", sqlite::identifier(settings_.rules.key),
                       fmt::join(updates, ", "));
  if (write.keeps_newer_windows) sql += fmt::format(" WHERE (excluded.{0} < target.{0}) IS NOT 1", window_column);
  return database_.prepare(sql);
}

Outcome SqliteStore::insert(const Write& write) {
  std::map<std::vector<std::size_t>, sqlite::Statement> statements;  // by the cells that are not omitted
  std::vector<std::size_t> given;
  for (std::size_t row = 0; row < write.sheet.rows.size(); ++row) {
    const Cell* cells = write.sheet.row(row);
    given.clear();
    for (std::size_t i = 0; i < write.sheet.columns.size(); ++i)
      if (!cells[i].omitted()) given.push_back(i);
    sqlite::Statement& statement = statements[given];
    if (statement.handle() == nullptr) {
      auto prepared = prepare_insert(write, given);
      if (!prepared) return {WriteStatus::failed, prepared.error().what};
      statement = std::move(*prepared);
    }
    int index = 0;
    for (const std::size_t i : given) bind_cell(statement, ++index, write.columns[write.sheet.columns[i]], cells[i]);
    if (const auto status = statement.run(); !status) {
      Outcome outcome = classify_error(status);
      outcome.columns = sqlite_violated_columns(sqlite3_errmsg(database_.handle()), write.version, write.columns);
      return outcome;
    }
  }
  return {};
}

Outcome SqliteStore::remove_replaced(const Write& write) {
  const bool names_query = !write.replaced.front().query.empty();
  auto statement = database_.prepare(fmt::format(
      "DELETE FROM {0} WHERE {0}.{1} = ? AND {0}.{2} IS ?{3}", sqlite::identifier(write.table), window_column,
      sqlite::identifier(settings_.rules.key), names_query ? fmt::format(" AND {} = ?", query_column) : ""));
  if (!statement) return {WriteStatus::failed, statement.error().what};
  for (const Replaced& rows : write.replaced) {
    statement->bind(1, rows.window_ms).bind_null(2);
    if (rows.key) statement->bind(2, *rows.key);
    if (names_query) statement->bind(3, rows.query);
    if (const auto status = statement->run(); !status) return classify_error(status);
  }
  return {};
}

Outcome SqliteStore::remove(const Write& write) {
  // Without the table, SQLite takes an unknown name for a string, and a key equal to it would delete every row.
  auto statement = database_.prepare(fmt::format("DELETE FROM {0} WHERE {0}.{1} = ?", sqlite::identifier(write.table),
                                                 sqlite::identifier(settings_.rules.key)));
  if (!statement) return {WriteStatus::failed, statement.error().what};
  for (const Column& column : write.columns) {
    if (folded(column.name, true) != folded(settings_.rules.key, true)) continue;
    for (const std::string_view key : write.deleted) {
      // No row has a key that does not fit, but SQLite would take "007" for 7.
      const auto text = fit(column, {Json::string, key, key});
      if (!text) continue;
      bind_cell(*statement, 1, column, {text->empty() ? "" : text->data(), text->size()});
      if (const auto status = statement->run(); !status) return classify_error(status);
    }
  }
  return {};
}

}  // namespace edgelog::connect
