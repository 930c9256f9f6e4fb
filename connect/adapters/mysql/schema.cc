#include "connect/adapters/mysql/schema.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <mysqld_error.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/text/strings.h"
#include "connect/core/event_columns.h"
#include "connect/core/on_create.h"

namespace edgelog::connect::mysql {
namespace {

constexpr std::string_view progress_mark = "edgelog: statements of on_create that have run: ";
constexpr unsigned mysql_requires_primary_key = 3750;

std::string table_options(const Connection& database) {
  return "ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4 COLLATE " + exact_collation(database);
}

std::string column_sql(const Definition& column) {
  std::string sql = fmt::format("{} {}", quoted_name(column.name), column.type);
  if (!column.collation.empty()) sql += " CHARACTER SET utf8mb4 COLLATE " + column.collation;
  if (!column.nullable) sql += " NOT NULL";
  if (!column.comment.empty()) sql += " COMMENT " + literal(column.comment);
  return sql;
}

std::string comment_sql(const std::string& table, const std::string& comment) {
  return fmt::format("ALTER TABLE {} COMMENT {}", quoted_table(table), literal(comment));
}

std::string progress(std::size_t statements) { return fmt::format("{}{}", progress_mark, statements); }

Result<TableKind> kind_of_new_table(Connection& database, const std::string& table) {
  const auto kind = TAKE(read_kind(database, table));
  return kind.value_or(TableKind{});
}

Status run_on_create(Connection& database, const std::string& table, const std::vector<std::string>& statements) {
  auto kind = kind_of_new_table(database, table);
  if (!kind || !awaits_on_create(*kind)) return kind ? Status(Ok{}) : kind.error();
  std::string own_comment;  // that one of the statements gives to the table
  for (auto done = number_in<std::size_t>(kind->comment.substr(progress_mark.size())); done < statements.size();) {
    const Status status = database.run(with_table(statements[done++], table, quoted_table(table)));
    const std::string note_progress = comment_sql(table, progress(done));
    if (!status)
      return Error{Code::io, fmt::format("create table {}: statement {} of on_create: {}; correct it, or if it had run "
                                         "before a crash, skip it: {}",
                                         table, done, status.error().what, note_progress)};
    kind = kind_of_new_table(database, table);
    if (!kind) return kind.error();
    if (!awaits_on_create(*kind)) own_comment = kind->comment;
    TRY(database.run(note_progress));
  }
  return database.run(comment_sql(table, own_comment));
}

// Group Replication and Galera may create a table without a primary key, and then refuse its rows.
Result<bool> is_in_cluster(Connection& database) {
  const auto found = TAKE(
      database.rows("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('group_replication_group_name', 'wsrep_provider') "
                    "AND Value NOT IN ('', 'none')"));
  return !found.empty();
}

Code code_of_alteration(unsigned error) {
  switch (error) {
    case ER_DUP_FIELDNAME: return Code::exists;
    case ER_WRONG_COLUMN_NAME:
    case ER_TOO_LONG_IDENT:
    case ER_INVALID_CHARACTER_STRING:
    case ER_TOO_MANY_FIELDS:
    case ER_TOO_BIG_ROWSIZE: return Code::invalid;
    // The last two are about the owner's own defaults or rows.
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_ALTER_OPERATION_NOT_SUPPORTED:
    case ER_ALTER_OPERATION_NOT_SUPPORTED_REASON:
    case ER_INVALID_DEFAULT:
    case ER_TRUNCATED_WRONG_VALUE: return Code::unsupported;
    default: return Code::io;
  }
}

}  // namespace

std::string exact_collation(const Connection& database) {
  return database.is_mariadb() ? "utf8mb4_nopad_bin" : "utf8mb4_0900_bin";
}

// Objects and misfits are text too, because MySQL's JSON type rounds long numbers. Its JSON functions read text.
Definition new_column(const Connection& database, const Column& column) {
  switch (column.type) {
    case Type::float64: return {column.name, "double"};
    case Type::int64: return {column.name, "bigint"};
    case Type::boolean: return {column.name, "tinyint(1)"};
    case Type::timestamptz: return {column.name, "datetime(6)"};  // TIMESTAMP ends in 2038
    default:
      return {column.name, column.characters_max > 0 ? fmt::format("varchar({})", column.characters_max) : "longtext",
              exact_collation(database)};
  }
}

std::vector<Definition> new_table_columns(const Connection& database, const StoreSettings& settings, NewTable shape) {
  const TableRules& names = settings.rules;
  // An index takes 768 such characters, so this leaves room for a second column.
  std::vector<Definition> columns{{names.key, "varchar(512)", exact_collation(database)}};
  columns.back().nullable = !settings.latest;
  // One index can have site, device and event_time, or the key, the window and the query.
  const auto add = [&](std::string_view name, Type type, const char* comment = "") {
    const std::int64_t length = name == "device" ? 512 : name == "site" || name == query_column ? 250 : 0;
    columns.push_back(new_column(database, {std::string(name), type, "", type == Type::text ? length : 0}));
    columns.back().comment = comment;
  };
  add(names.at, Type::timestamptz, device_time_comment);
  columns.back().nullable = false;
  add(names.misfits, Type::json);
  if (names.add_device_time) {
    add(device_time_column, Type::timestamptz);
    add(device_clock_column, Type::text);
  }
  if (shape.for_events)
    for (const EventColumn& column : event_columns_for(names, settings.on_create))
      add(column.name, column.type, event_column_comment);
  if (shape.for_results) {
    add(window_column, Type::int64);
    add(query_column, Type::text);
  }
  return columns;
}

Status create_offsets(Connection& database) {
  return database.run(
      "CREATE TABLE IF NOT EXISTS edgelog_offsets (connector varchar(100), topic varchar(255), `partition` int, "
      "next bigint NOT NULL, last_record mediumtext, PRIMARY KEY (connector, topic, `partition`)) " +
      table_options(database));
}

// A user who may not do this still knows the table by its comments.
void note_own(Connection& database, const std::string& table, const OwnTable& own) {
  const Status noted =
      database.run(fmt::format("{} {}; REPLACE INTO edgelog_tables VALUES ({}, '{}')", own_tables_sql,
                               table_options(database), literal(table), fmt::join(own.event_columns, ",")));
  if (!noted) LOG(info, "note table {} in edgelog_tables: {}", table, noted.error().what);
}

Result<std::optional<OwnTable>> read_own(Connection& database, const std::string& table) {
  const auto noted = database.rows("SELECT event_columns FROM edgelog_tables WHERE name = " + literal(table));
  if (!noted && database.error_number() != ER_NO_SUCH_TABLE && !database.was_denied()) return noted.error();
  if (!noted || noted->empty()) return std::optional<OwnTable>();
  return std::optional(OwnTable{text::split(noted->front().front().value_or(""), ',')});
}

std::optional<OwnTable> own_by_comments(const std::vector<Definition>& columns) {
  OwnTable own;
  for (const Definition& column : columns)
    if (column.comment == event_column_comment &&
        std::ranges::count(event_columns, column.name, &EventColumn::name) > 0)
      own.event_columns.push_back(column.name);
  if (own.event_columns.empty() && std::ranges::count(columns, device_time_comment, &Definition::comment) == 0)
    return std::nullopt;
  return own;
}

Status create_table(Connection& database, const std::string& table, const StoreSettings& settings, NewTable shape) {
  std::vector<std::string> parts;
  for (const Definition& column : new_table_columns(database, settings, shape)) parts.push_back(column_sql(column));
  if (settings.latest) parts.push_back(fmt::format("PRIMARY KEY ({})", quoted_name(settings.rules.key)));
  if (shape.for_results) parts.push_back(fmt::format("INDEX ({}, {})", window_column, quoted_name(settings.rules.key)));
  const auto create = [&] {
    return database.run(fmt::format("CREATE TABLE {} ({}) {} COMMENT {}", quoted_table(table), fmt::join(parts, ", "),
                                    table_options(database), literal(settings.on_create.empty() ? "" : progress(0))));
  };
  constexpr const char* id_sql = "edgelog_id bigint AUTO_INCREMENT PRIMARY KEY";
  const auto clustered = TAKE(is_in_cluster(database));
  // Other servers get none unasked, because it would stand in the way of the owner's own key and partitions.
  if (clustered && !settings.latest) parts.emplace_back(id_sql);
  Status status = create();
  if (database.error_number() == ER_REQUIRES_PRIMARY_KEY || database.error_number() == mysql_requires_primary_key) {
    parts.emplace_back(id_sql);
    status = create();
  }
  if (status) {
    LOG(info, "{}: created table {}", settings.connector, table);
    note_own(database, table, settings.own_table(shape));
  }
  if (status || database.error_number() == ER_TABLE_EXISTS_ERROR) return Ok{};
  return Error{Code::io, fmt::format("create table {}: {}", table, status.error().what)};
}

bool awaits_on_create(const TableKind& kind) { return kind.comment.starts_with(progress_mark); }

Status finish_on_create(Connection& database, const std::string& table, const std::vector<std::string>& statements) {
  const std::string lock = fmt::format("'edgelog on_create {:x}'", fnv1a(table.substr(table.find('.') + 1)));
  const auto locked = TAKE(database.rows(fmt::format("SELECT GET_LOCK({}, 10)", lock)));
  if (locked.empty() || locked.front()[0] != "1")
    return Error{Code::locked, fmt::format("another worker still runs on_create for table {}", table)};
  Status status = run_on_create(database, table, statements);
  if (!database.run(fmt::format("DO RELEASE_LOCK({})", lock))) database.disconnect();
  return status;
}

bool is_column_name(std::string_view name) { return fits_utf8mb3(name) && !name.ends_with(' '); }

Status add_to_table(Connection& database, const std::string& table, const std::vector<Column>& columns) {
  std::vector<std::string> parts;
  parts.reserve(columns.size());
  for (const Column& column : columns) parts.push_back("ADD COLUMN " + column_sql(new_column(database, column)));
  // The history of a system-versioned table stays true, since its rows had no such value.
  const Status status = database.run(
      fmt::format("/*M!100304 SET STATEMENT system_versioning_alter_history = KEEP FOR */ ALTER TABLE {} {}",
                  quoted_table(table), fmt::join(parts, ", ")));
  return status ? status : Error{code_of_alteration(database.error_number()), status.error().what};
}

}  // namespace edgelog::connect::mysql
