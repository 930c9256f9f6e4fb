#include "connect/adapters/postgres_store.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/text/strings.h"
#include "connect/adapters/postgres_rows.h"
#include "connect/core/event_columns.h"
#include "connect/core/on_create.h"
#include "connect/core/table_rules.h"

namespace edgelog::connect {
namespace {

const char* declaration(Type type) {
  switch (type) {
    case Type::float64: return "double precision";
    case Type::int64: return "bigint";
    case Type::boolean: return "boolean";
    case Type::timestamptz: return "timestamptz";
    case Type::json: return "jsonb";
    default: return "text";
  }
}

// A duplicate of a number that the table gave itself is not the record's fault.
Status blame_sequence(Postgres& database, const Write& write, Outcome& outcome) {
  const auto serial = TAKE(database.rows(R"(SELECT attname, sequence FROM pg_index JOIN pg_class c ON c.oid = indexrelid
      JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey[0:indnkeyatts - 1]),
      pg_get_serial_sequence(indrelid::regclass::text, attname) sequence
      WHERE indrelid = to_regclass($1) AND c.relname = $2 AND sequence IS NOT NULL)",
                                         {database.quoted_table(write.table), outcome.constraint}));
  for (const auto& row : serial) {
    const auto& given = write.sheet.columns;
    if (std::any_of(given.begin(), given.end(), [&](std::size_t i) { return write.columns[i].name == row[0]; }))
      continue;
    outcome.blame = Blame::table;
    outcome.reason +=
        fmt::format("; the table's sequence is behind: SELECT setval({}, max({})) FROM {}", database.literal(row[1]),
                    database.quoted(row[0]), database.quoted_table(write.table));
  }
  return Ok{};
}

// Adds what the catalog knows about the constraint that a single row has violated.
Status explain_violation(Postgres& database, const Write& write, Outcome& outcome) {
  if (outcome.constraint.empty() || write.sheet.rows.size() != 1) return Ok{};
  if (outcome.blame == Blame::record) return blame_sequence(database, write, outcome);
  const auto read = TAKE(database.rows(R"(SELECT attname FROM pg_attribute WHERE attrelid = to_regclass($1)
      AND (atttypid IN (SELECT oid FROM pg_type WHERE typname = $2 AND typtype = 'd')
        OR EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND conname = $2 AND attnum = ANY (conkey))))",
                                       {database.quoted_table(write.table), outcome.constraint}));
  for (const auto& row : read) outcome.columns.push_back(row[0]);
  return Ok{};
}

}  // namespace

PostgresStore::PostgresStore(PostgresSettings database, Settings settings)
    : database_(std::move(database)), settings_(std::move(settings)) {
  settings_.rules.refuses_nul = settings_.rules.special_values = true;
  settings_.rules.reserved = {"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"};
}

Status PostgresStore::connect() {
  if (database_.get() != nullptr && PQstatus(database_.get()) == CONNECTION_OK) return Ok{};
  TRY(database_.connect());
  if (rehearses_) TRY(database_.run("BEGIN"));
  return prepare_offsets();
}

// DDL waits for its lock behind long queries, and everybody else waits behind it: two seconds at most.
Status PostgresStore::alter(const std::string& sql, std::string& state) {
  const auto result =
      database_.run(fmt::format("{}; SET LOCAL lock_timeout = '2s'; {}; {}", rehearses_ ? "SAVEPOINT edgelog" : "BEGIN",
                                sql, rehearses_ ? "RELEASE SAVEPOINT edgelog" : "COMMIT"),
                    &state);
  if (result) return Ok{};
  back({});
  return Error{Code::io, result.error().what};
}

Status PostgresStore::prepare_offsets() {
  const auto found = TAKE(database_.value(
      "SELECT bool_or(attname = 'last_record') FROM pg_attribute WHERE attrelid = to_regclass('edgelog_offsets')"));
  last_records_ = true;
  std::string state;
  // Two workers may start at once: CREATE TABLE IF NOT EXISTS alone can fail then.
  if (found.empty())
    return alter(R"(SELECT pg_advisory_xact_lock(hashtext('edgelog_offsets'));
        CREATE TABLE IF NOT EXISTS edgelog_offsets (connector text, topic text, "partition" integer,
        next bigint NOT NULL, last_record text, PRIMARY KEY (connector, topic, "partition")))",
                 state);
  if (found == "t") return Ok{};
  const auto added = alter("ALTER TABLE edgelog_offsets ADD COLUMN IF NOT EXISTS last_record text", state);
  last_records_ = bool(added);
  if (!added)
    LOG(warning, "{}: {}; without the column edgelog_offsets.last_record, a recreated topic can go unnoticed",
        settings_.connector, added.error().what);
  return Ok{};
}

Result<std::map<Place, Stored>> PostgresStore::offsets() {
  const auto rows =
      TAKE(database_.rows(fmt::format("SELECT topic, \"partition\", next, {} FROM edgelog_offsets WHERE connector = $1",
                                      last_records_ ? "last_record" : "NULL"),
                          {settings_.connector}));
  std::map<Place, Stored> offsets;
  for (const auto& row : rows)
    offsets[{row[0], number_in<std::int32_t>(row[1])}] = {number_in<std::int64_t>(row[2]), row[3]};
  return offsets;
}

Status PostgresStore::begin_at(const Place& place, std::int64_t offset) {
  TRY(database_.run("INSERT INTO edgelog_offsets VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
                    {settings_.connector, place.topic, std::to_string(place.partition), std::to_string(offset)}));
  return Ok{};
}

Result<Description> PostgresStore::describe(const std::string& table, NewTable shape) {
  for (int tries = 0; tries < 2; ++tries) {
    auto current = TAKE(read_version(database_, table));
    auto columns = TAKE(read_columns(database_, table));
    if (columns.empty()) {
      TRY(create(table, shape));
      continue;
    }
    if (settings_.latest) TRY(check_key(table));
    TRY(check_time_column(table, columns, settings_.rules, "timestamptz"));
    const auto traits = TAKE(read_traits(database_, table));
    traits_[table] = traits;
    auto own = TAKE(read_own(table));
    return Description{std::move(columns), std::move(current), std::move(own)};
  }
  return Error{Code::not_found, fmt::format("database: table {} has no columns", table)};
}

// A table of 0.9 has only its comments, so it is noted while it still has them.
Result<std::optional<OwnTable>> PostgresStore::read_own(const std::string& table) {
  const auto readable = TAKE(database_.value("SELECT has_table_privilege(to_regclass('edgelog_tables'), 'SELECT')"));
  if (readable == "t") {
    const auto noted = TAKE(database_.rows("SELECT event_columns FROM edgelog_tables WHERE name = $1", {table}));
    if (!noted.empty()) return std::optional(OwnTable{text::split(noted.front().front(), ',')});
  }
  const auto marked = TAKE(database_.rows(
      R"(SELECT string_agg(attname, ',') FILTER (WHERE said = $3 AND attname IN ('site', 'device', 'event_time'))
      FROM pg_attribute, col_description(attrelid, attnum) said
      WHERE attrelid = to_regclass($1) HAVING bool_or(said IN ($2, $3)))",
      {database_.quoted_table(table), device_time_comment, event_column_comment}));
  if (marked.empty()) return std::optional<OwnTable>();
  const OwnTable own{text::split(marked.front().front(), ',')};
  note_own(table, own);
  return std::optional(own);
}

// A user who may not do this still knows the table by its comments.
void PostgresStore::note_own(const std::string& table, const OwnTable& own) {
  std::string state;
  const Status noted = alter(fmt::format(R"(SELECT pg_advisory_xact_lock(hashtext('edgelog_offsets')); {};
      INSERT INTO edgelog_tables VALUES ({}, '{}') ON CONFLICT (name) DO UPDATE SET event_columns = EXCLUDED.event_columns)",
                                         own_tables_sql, database_.literal(table), fmt::join(own.event_columns, ",")),
                             state);
  if (!noted) LOG(info, "{}: note table {} in edgelog_tables: {}", settings_.connector, table, noted.error().what);
}

Status PostgresStore::create(const std::string& table, NewTable shape) {
  const TableRules& names = settings_.rules;
  std::string sql = fmt::format(
      R"({0}; SELECT pg_advisory_xact_lock(hashtext('edgelog_offsets'));
      CREATE TABLE {1} ({2} text{3}, {4} timestamptz NOT NULL, {5} jsonb{6}); COMMENT ON COLUMN {1}.{4} IS '{7}')",
      rehearses_ ? "SAVEPOINT edgelog" : "BEGIN", database_.quoted_table(table), database_.quoted(names.key),
      settings_.latest ? " PRIMARY KEY" : "", database_.quoted(names.at), database_.quoted(names.misfits),
      names.add_device_time ? fmt::format(", {} timestamptz, {} text", device_time_column, device_clock_column) : "",
      device_time_comment);
  if (shape.for_events)
    for (const EventColumn& column : event_columns_for(names, settings_.on_create))
      sql += fmt::format("; ALTER TABLE {0} ADD {1} {2}; COMMENT ON COLUMN {0}.{1} IS '{3}'",
                         database_.quoted_table(table), column.name, column.type == Type::text ? "text" : "timestamptz",
                         event_column_comment);
  if (shape.for_results)
    sql += fmt::format("; ALTER TABLE {0} ADD {1} bigint, ADD {2} text; CREATE INDEX ON {0} ({1}, {3})",
                       database_.quoted_table(table), window_column, query_column, database_.quoted(names.key));
  // EXECUTE refuses a COMMIT, which would make a rehearsal permanent.
  for (const std::string& statement : settings_.on_create) {
    const std::string more = with_table(statement, table, database_.quoted_table(table));
    sql += rehearses_ ? "; DO " + database_.literal(fmt::format("BEGIN EXECUTE {}; END", database_.literal(more)))
                      : "; " + more;
  }
  sql += rehearses_ ? "; RELEASE SAVEPOINT edgelog" : "; COMMIT";
  std::string state;
  const auto result = database_.run(sql, &state);
  if (result) {
    LOG(info, "{}: created table {}", settings_.connector, table);
    note_own(table, settings_.own_table(shape));
    return Ok{};
  }
  back({});
  if (state == "42P07") return Ok{};  // another worker was faster
  return Error{Code::io, fmt::format("create table {}: {}", table, result.error().what)};
}

// INSERT ... ON CONFLICT needs a unique index of the key alone.
Status PostgresStore::check_key(const std::string& table) {
  const auto result = TAKE(database_.run(
      "SELECT count(*), bool_or(a.attidentity = 'a') "
      "FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[0] WHERE "
      "i.indrelid = to_regclass($1) AND i.indisunique AND i.indpred IS NULL AND i.indnkeyatts = 1 AND a.attname = $2",
      {database_.quoted_table(table), settings_.rules.key}));
  if (*PQgetvalue(result.get(), 0, 1) == 't')
    return Error{Code::invalid, fmt::format("the table would replace the records' keys with its own numbers: "
                                            "ALTER TABLE {} ALTER {} SET GENERATED BY DEFAULT",
                                            database_.quoted_table(table), database_.quoted(settings_.rules.key))};
  if (*PQgetvalue(result.get(), 0, 0) != '0') return Ok{};
  return lacks_key_index(table, settings_.rules.key,
                         fmt::format("ALTER TABLE {} ADD PRIMARY KEY ({})", database_.quoted_table(table),
                                     database_.quoted(settings_.rules.key)));
}

Status PostgresStore::add_columns(const std::string& table, const std::vector<Column>& columns) {
  std::vector<std::string> parts, names;
  for (const Column& column : columns) {
    parts.push_back(
        fmt::format("ADD COLUMN IF NOT EXISTS {} {}", database_.quoted(column.name), declaration(column.type)));
    names.push_back(column.name);
  }
  std::string state;
  const auto status =
      alter(fmt::format("ALTER TABLE {} {}", database_.quoted_table(table), fmt::join(parts, ", ")), state);
  // The database's encoding lacks a character of the name, the table has 1,600 columns, or a child has this one.
  if (state.starts_with("22") || state == "54011" || state == "42701" || state == "42804") {
    if (columns.size() > 1) {
      for (const Column& column : columns) TRY(add_columns(table, {column}));
      return Ok{};
    }
    LOG(warning, "{}: {}; the field {} is a misfit", settings_.connector, status.error().what, names.front());
    reserve_name(settings_.rules, names.front());
    return Ok{};
  }
  // The user does not own the table, or it is a view or a partition.
  const bool never = state == "42501" || state == "42809";
  if (!status) return cannot_add_columns(table, names, {never ? Code::unsupported : Code::io, status.error().what});
  LOG(info, "{}: added columns {} to table {}", settings_.connector, fmt::join(names, ", "), table);
  return Ok{};
}

Result<bool> PostgresStore::is_empty(const std::string& table) {
  const std::string name = database_.quoted_table(table);
  const auto allowed =
      TAKE(database_.value("SELECT has_table_privilege($1, 'SELECT') AND NOT row_security_active($1)", {name}));
  if (allowed != "t") return false;
  const auto found = TAKE(database_.rows(fmt::format("SELECT 1 FROM {} LIMIT 1", name)));
  return found.empty();
}

Status PostgresStore::add_window_index(const std::string& table) {
  std::string state;
  return alter(fmt::format("CREATE INDEX ON {} ({}, {})", database_.quoted_table(table), window_column,
                           database_.quoted(settings_.rules.key)),
               state);
}

Outcome PostgresStore::back(Outcome why) {
  if (database_.get() != nullptr) {
    const PostgresResult result(PQexec(database_.get(), rehearses_ ? "ROLLBACK TO SAVEPOINT edgelog" : "ROLLBACK"));
  }
  return why;
}

// Moves the offsets first: their rows stay locked until the end, so a second worker waits here and then finds that it
// is late. After that it waits only briefly for a lock: in a deadlock with the owner, we give up before PostgreSQL,
// after a second, picks a victim.
Outcome PostgresStore::begin(const std::vector<Advance>& advances) {
  std::string sql = rehearses_ ? "SAVEPOINT edgelog" : "BEGIN";
  for (const auto& [place, before, after, last] : advances)
    sql += fmt::format(
        "; UPDATE edgelog_offsets SET next = {}{} WHERE connector = {} AND topic = {} AND \"partition\" = {} AND next "
        "= {}",
        after, last_records_ && !last.empty() ? ", last_record = " + database_.literal(last) : "",
        database_.literal(settings_.connector), database_.literal(place.topic), place.partition, before);
  sql += "; SET LOCAL lock_timeout = '500ms'";
  // The owner's defaults and triggers see the server's zone.
  sql += "; SET LOCAL TimeZone TO DEFAULT";
  if (PQsendQuery(database_.get(), sql.c_str()) == 0)
    return {WriteStatus::failed, "database: " + database_.message(nullptr)};
  std::size_t moved = 0;
  Outcome outcome;
  while (PostgresResult result{PQgetResult(database_.get())}) {
    if (PQresultStatus(result.get()) != PGRES_COMMAND_OK)
      outcome = {WriteStatus::failed, database_.classify_error(result.get()).reason};
    else if (std::string_view(PQcmdTuples(result.get())) == "1")
      ++moved;
  }
  if (outcome.write_status != WriteStatus::written) return outcome;
  if (moved != advances.size()) return {WriteStatus::fenced, "the stored offsets have changed"};
  return outcome;
}

Outcome PostgresStore::end(const char* sql) {
  const PostgresResult result(PQexec(database_.get(), sql));
  return PQresultStatus(result.get()) == PGRES_COMMAND_OK ? Outcome{} : database_.classify_error(result.get());
}

Outcome PostgresStore::unless_changed(const Write& write, Outcome outcome) {
  if (write.table.empty()) return outcome;
  const auto current = read_version(database_, write.table);
  if (!current)
    return outcome.write_status == WriteStatus::failed ? outcome : Outcome{WriteStatus::failed, current.error().what};
  if (*current != write.version) return {WriteStatus::changed, fmt::format("table {} is being altered", write.table)};
  return outcome;
}

Outcome PostgresStore::replace(const Write& write) {
  const std::string& key = settings_.rules.key;
  Outcome outcome;
  const auto good = [&] { return outcome.write_status == WriteStatus::written; };
  if (!write.deleted.empty()) outcome = delete_rows(database_, write, key);
  if (good() && !write.sheet.rows.empty()) outcome = upsert_rows(database_, write, key);
  if (good() && !write.deleted.empty())
    outcome = check_deleted(database_, write, key, traits_[write.table].row_security);
  return outcome;
}

Outcome PostgresStore::transact(const Write& write) {
  Outcome outcome = begin(write.advances);
  const auto good = [&] { return outcome.write_status == WriteStatus::written; };
  if (good() && !write.replaced.empty()) outcome = delete_replaced(database_, write, settings_.rules.key);
  if (good())
    outcome = settings_.latest ? replace(write)
                               : append_rows(database_, write, settings_.rules.key, traits_[write.table].may_copy);
  // Writing has locked the table. With outdated types, PostgreSQL may have rounded a value without an error.
  if (good()) outcome = unless_changed(write, {});
  if (good() && write.probe) return back(end("SET CONSTRAINTS ALL IMMEDIATE"));
  if (good()) outcome = end(rehearses_ ? "RELEASE SAVEPOINT edgelog" : "COMMIT");
  return good() ? outcome : unless_changed(write, back(std::move(outcome)));
}

// The invalid value may be the table's own, such as a default that overflows. Then a row with nothing but the time
// fails in the same way.
bool PostgresStore::fails_without_fields(const Write& write, const std::string& reason) {
  Sheet bare;
  bare.rows = {0};
  for (std::size_t i = 0; i < write.sheet.columns.size(); ++i) {
    if (write.columns[write.sheet.columns[i]].name != settings_.rules.at) continue;
    bare.columns = {write.sheet.columns[i]};
    bare.cells = {write.sheet.row(0)[i]};
  }
  Outcome outcome = begin({});
  if (outcome.write_status == WriteStatus::written)
    outcome =
        append_rows(database_, {write.table, write.columns, write.version, bare, {}, {}}, settings_.rules.key, false);
  return back(std::move(outcome)).reason == reason;
}

Outcome PostgresStore::write(const Write& write) {
  constexpr int lock_tries = 60;  // half a minute
  if (database_.get() == nullptr) return {WriteStatus::failed, "database: not connected"};
  Outcome outcome = transact(write);
  if (write.next_slice) return outcome;
  for (int tries = 1; outcome.sqlstate == "55P03" && tries < lock_tries; ++tries) outcome = transact(write);
  // Slow triggers can make every full batch exceed the statement's timeout. A rejected one is halved.
  if (outcome.sqlstate == "57014" &&
      std::max(write.sheet.rows.size(), write.replaced.size()) + write.deleted.size() > 1)
    return {WriteStatus::rejected, outcome.reason};
  if (outcome.write_status != WriteStatus::rejected) return outcome;
  if (outcome.blame == Blame::record && outcome.sqlstate.starts_with("22") && write.sheet.rows.size() == 1 &&
      fails_without_fields(write, outcome.reason))
    outcome.blame = Blame::either;
  const Status explained = explain_violation(database_, write, outcome);
  if (!explained) return {WriteStatus::failed, explained.error().what};
  // A table that was repaired during these checks would put the blame on the record.
  return unless_changed(write, std::move(outcome));
}

}  // namespace edgelog::connect
