#include "connect/adapters/mysql/store.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "connect/adapters/mysql/errors.h"
#include "connect/adapters/mysql/rows.h"
#include "connect/adapters/mysql/schema.h"
#include "connect/core/table_rules.h"

namespace edgelog::connect::mysql {
namespace {

// The server would keep the locks of a worker whose machine is gone for eight hours.
constexpr const char* begin_sql = "SET wait_timeout = 60; START TRANSACTION";
constexpr const char* commit_sql = "COMMIT; SET wait_timeout = 28800";
constexpr const char* rollback_sql = "ROLLBACK; SET wait_timeout = 28800";

Outcome failed_by(const Error& error) { return {WriteStatus::failed, error.what}; }

bool has_several(const Write& write) {
  return std::max(write.sheet.rows.size(), write.replaced.size()) + write.deleted.size() > 1;
}

// The same rows, in the first `count` columns of the table.
Sheet narrowed(const Sheet& sheet, std::size_t count) {
  Sheet part;
  part.rows = sheet.rows;
  part.newer = sheet.newer;
  part.uneven = sheet.uneven;
  for (const std::size_t column : sheet.columns)
    if (column < count) part.columns.push_back(column);
  for (std::size_t row = 0; row < sheet.rows.size(); ++row)
    part.cells.insert(part.cells.end(), sheet.row(row), sheet.row(row) + part.columns.size());
  return part;
}

}  // namespace

Store::Store(Settings database, StoreSettings settings)
    : database_(std::move(database)), settings_(std::move(settings)) {
  settings_.rules.ignores_case = true;
  // InnoDB keeps up to 41 bytes of each text in the row, which has room for 8,126. MariaDB would add more columns, and
  // then refuse the rows that fill them.
  settings_.rules.columns_max = 190;
  settings_.rules.reserved = {"_rowid", "db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id"};
}

Status Store::connect() { return database_.is_alive() ? Ok{} : database_.connect(); }

Result<std::map<Place, Stored>> Store::offsets() {
  std::map<Place, Stored> offsets;
  const auto kind = TAKE(read_kind(database_, "edgelog_offsets"));
  if (kind) {
    TRY(check_transactions("edgelog_offsets", *kind));
  } else if (rehearses_) {
    untried_.insert("creating the table edgelog_offsets");
    return offsets;
  } else {
    TRY(create_offsets(database_));
  }
  const auto rows =
      TAKE(database_.rows("SELECT topic, `partition`, next, last_record FROM edgelog_offsets WHERE connector = " +
                          literal(settings_.connector)));
  for (const auto& row : rows) {
    const auto cell = [&](std::size_t i) { return row[i].value_or(""); };
    offsets[{cell(0), number_in<std::int32_t>(cell(1))}] = {number_in<std::int64_t>(cell(2)), cell(3)};
  }
  return offsets;
}

Status Store::begin_at(const Place& place, std::int64_t offset) {
  if (rehearses_) return Ok{};
  return database_.run(
      fmt::format("INSERT INTO edgelog_offsets (connector, topic, `partition`, next) VALUES ({}, {}, {}, {}) "
                  "ON DUPLICATE KEY UPDATE topic = topic",
                  literal(settings_.connector), literal(place.topic), place.partition, offset));
}

TableFacts Store::pretend_table(const std::string& table, NewTable shape) {
  if (!pretended_.contains(table)) pretended_[table] = new_table_columns(database_, settings_, shape);
  untried_.insert(fmt::format("creating table {}{} and writing to it", table,
                              settings_.on_create.empty() ? "" : ", running on_create"));
  return {};
}

// No row is written until on_create has run to its end.
Result<TableFacts> Store::prepare(const std::string& table, NewTable shape) {
  auto kind = read_kind(database_, table);
  if (kind && !*kind) {
    if (rehearses_) return pretend_table(table, shape);
    TRY(create_table(database_, table, settings_, shape));
    kind = read_kind(database_, table);
  }
  if (!kind) return kind.error();
  if (!*kind) return Error{Code::not_found, fmt::format("database: table {} was dropped at once", table)};
  if (awaits_on_create(**kind) && rehearses_)
    untried_.insert(fmt::format("the rest of on_create for table {}", table));
  else if (awaits_on_create(**kind))
    TRY(finish_on_create(database_, table, settings_.on_create));
  auto facts = (*kind)->engine.empty() ? read_view_facts(database_, table) : read_facts(database_, table);
  if (!facts) return facts;
  // The engine is read after the version, so that a change of it cannot come between the two unnoticed.
  kind = read_kind(database_, table);
  if (!kind) return kind.error();
  TRY(check_transactions(table, kind->value_or(TableKind{})));
  if (settings_.latest) TRY(check_key(table, *facts));
  return facts;
}

Status Store::check_key(const std::string& table, const TableFacts& facts) const {
  const Definition* const key = facts.column(settings_.rules.key);
  const auto is_of_key = [&](const UniqueIndex& index) { return index.columns == std::vector{key->name}; };
  if (key != nullptr && !column_of(*key).generated && std::ranges::any_of(facts.indexes, is_of_key)) return Ok{};
  return lacks_key_index(
      table, settings_.rules.key,
      fmt::format("ALTER TABLE {} ADD UNIQUE ({})", quoted_table(table), quoted_name(settings_.rules.key)));
}

Result<Description> Store::describe(const std::string& table, NewTable shape) {
  TRY(database_.run(fix_offset_sql()));  // as in begin(): the version has a TIMESTAMP's default in the session's zone
  auto facts = TAKE(prepare(table, shape));
  Description description{{}, facts.version.text()};
  std::vector<Definition> columns = facts.columns;
  if (const auto more = pretended_.find(table); more != pretended_.end())
    columns.insert(columns.end(), more->second.begin(), more->second.end());
  for (const Definition& column : columns) description.columns.push_back(column_of(column));
  const auto noted = TAKE(read_own(database_, table));
  description.own = noted ? noted : own_by_comments(columns);
  if (!noted && description.own && !rehearses_) note_own(database_, table, *description.own);
  TRY(check_time_column(table, description.columns, settings_.rules, "DATETIME(6)"));
  tables_[table] = std::move(facts);
  return description;
}

Status Store::add_one_by_one(const std::string& table, const std::vector<Column>& columns, const Error& why) {
  if (columns.size() > 1) {
    for (const Column& column : columns) TRY(add_columns(table, {column}));
    return Ok{};
  }
  // Either another worker was faster, or the server takes this name for another one, as it does "É" for "é".
  if (why.code == Code::exists) {
    const auto facts = TAKE(read_facts(database_, table));
    if (facts.column(columns.front().name) != nullptr) return Ok{};
  }
  LOG(warning, "{}: {}; the field {} is a misfit", settings_.connector, why.what, columns.front().name);
  reserve_name(settings_.rules, columns.front().name);
  return Ok{};
}

Status Store::add_columns(const std::string& table, const std::vector<Column>& columns) {
  std::vector<std::string> names;
  for (const Column& column : columns) {
    if (!is_column_name(column.name))
      return add_one_by_one(table, columns, {Code::invalid, "no column can have this name"});
    names.push_back(column.name);
  }
  if (rehearses_) {
    for (const Column& column : columns) pretended_[table].push_back(new_column(database_, column));
    if (!tables_.at(table).columns.empty()) untried_.insert("adding columns to table " + table);
    return Ok{};
  }
  const Status status = add_to_table(database_, table, columns);
  if (status) {
    LOG(info, "{}: added columns {} to table {}", settings_.connector, fmt::join(names, ", "), table);
    return Ok{};
  }
  const Error& error = status.error();
  if (error.code == Code::invalid || error.code == Code::exists) return add_one_by_one(table, columns, error);
  return cannot_add_columns(table, names, error);
}

Result<bool> Store::is_empty(const std::string& table) {
  if (tables_.at(table).columns.empty()) return true;  // A rehearsal only pretends that it exists.
  const auto found = database_.rows(fmt::format("SELECT 1 FROM {} LIMIT 1", quoted_table(table)));
  if (!found && !database_.was_denied()) return found.error();
  return found && found->empty();
}

// The owner's column for the key may be too long for an index.
Status Store::add_window_index(const std::string& table) {
  if (rehearses_) return Ok{};
  const Definition* const key = tables_.at(table).column(settings_.rules.key);
  ASSERT(key != nullptr);
  return database_.run(fmt::format("ALTER TABLE {} ADD INDEX ({}, {}{})", quoted_table(table), window_column,
                                   quoted_name(key->name), key->type_name().ends_with("text") ? "(63)" : ""));
}

// Moves the offsets first: their rows stay locked until the end, so a second worker waits here and then finds that it
// is late. It looks at the table before it writes, since one that has lost its transactions would keep the rows.
Outcome Store::begin(const Write& write) {
  std::string sql = fmt::format("{}; {}", fix_offset_sql(), begin_sql);
  for (const auto& [place, before, after, last] : write.advances)
    sql += fmt::format(
        "; UPDATE edgelog_offsets SET next = {}{} WHERE connector = {} AND topic = {} AND `partition` = {} AND next = "
        "{}",
        after, last.empty() ? "" : ", last_record = " + literal(last), literal(settings_.connector),
        literal(place.topic), place.partition, before);
  if (const Status moved = database_.run(sql); !moved) return failed_by(moved.error());
  if (std::ranges::count(database_.matched(), 1U) != std::ssize(write.advances))
    return {WriteStatus::fenced, "the stored offsets have changed"};
  if (write.table.empty()) return {};
  if (const Status held = database_.run(hold_definition_sql(write.table)); !held)
    return classify(database_, held.error().what, {}, write);
  const auto version = read_version(database_, write.table);
  if (!version) return failed_by(version.error());
  if (version->text() != write.version)
    return {WriteStatus::changed, fmt::format("table {} is being altered", write.table)};
  return {};
}

// If the answer to a COMMIT is lost, the sink reads the offsets again, and so learns what became of it.
Outcome Store::transact(const Write& write) {
  Outcome outcome = begin(write);
  const auto good = [&] { return outcome.write_status == WriteStatus::written; };
  if (good() && !write.table.empty()) {
    RowWriter rows(database_, tables_.at(write.table), write, settings_.rules.key);
    outcome = rows.remove();
    if (good()) outcome = settings_.latest ? rows.upsert() : rows.append();
  }
  if (good() && !write.probe) {
    const Status committed = database_.run(commit_sql);
    if (committed) return outcome;
    outcome = failed_by(committed.error());
  }
  lock_conflict_ = outcome.write_status == WriteStatus::failed && is_lock_conflict(database_.error_number());
  // Slow triggers or a small cache can fail every full batch. A rejected one is halved.
  if (outcome.write_status == WriteStatus::failed && exceeds_limit(database_.error_number()) && has_several(write)) {
    LOG(warning, "{}: {}; halving the batch", settings_.connector, outcome.reason);
    outcome.write_status = WriteStatus::rejected;
  }
  // An error takes back only its own statement. One that is still under way no longer matters.
  static_cast<void>(database_.await());
  if (!database_.run(rollback_sql)) database_.disconnect();
  return outcome;
}

// A rehearsal writes to the columns that exist, and rolls back.
Outcome Store::try_rows(const Write& write) {
  if (write.table.empty() || tables_.at(write.table).columns.empty()) return {};
  const TableFacts& facts = tables_.at(write.table);
  if (!facts.version.triggers.empty()) {
    untried_.insert(
        fmt::format("writing to table {}, whose triggers may change tables without transactions", write.table));
    return {};
  }
  // The column that tells which rows a result replaces may be one that is only pretended.
  const bool replaces = settings_.latest || (facts.column(query_column) && facts.column(window_column) &&
                                             facts.column(settings_.rules.key));
  const Sheet sheet = narrowed(write.sheet, facts.columns.size());
  return transact({write.table,
                   write.columns,
                   write.version,
                   sheet,
                   write.deleted,
                   {},
                   true,
                   {},
                   replaces ? write.replaced : std::span<const Replaced>(),
                   write.keeps_newer_windows});
}

Outcome Store::write(const Write& write) {
  constexpr int lock_tries = 10;  // of one or two seconds
  if (rehearses_) return try_rows(write);
  for (int tries = 1;; ++tries) {
    lock_conflict_ = false;
    Outcome outcome = transact(write);
    if (!lock_conflict_ || write.next_slice || tries == lock_tries) return outcome;
  }
}

Outcome Store::read_times(const TimesQuestion& question, StoredTimes& times) {
  times.now_ms = io::wall_now().value();
  const TableFacts& facts = tables_.at(question.table);
  const Definition* const key = facts.column(settings_.rules.key);
  const Definition* const time = facts.column("event_time");
  if (key == nullptr || time == nullptr || pretended_.contains(question.table)) return {};
  for (const std::string& condition : key_conditions(column_of(*key), question.keys)) {
    const auto rows = database_.rows(fmt::format("SELECT {}, {}, {} FROM {} WHERE {} AND {}", quoted_name(key->name),
                                                 selected_in_utc(*time), question.by_device(),
                                                 quoted_table(question.table), condition, question.is_certain()));
    if (!rows) return classify(database_, rows.error().what, facts, {question.table, {}, "", {}, {}, {}});
    for (const auto& row : *rows) times.add(row[0].value_or(""), row[1].value_or(""), row[2] == "1");
  }
  return {};
}

}  // namespace edgelog::connect::mysql
