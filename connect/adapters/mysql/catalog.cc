#include "connect/adapters/mysql/catalog.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"

namespace edgelog::connect::mysql {
namespace {

// For a table of information_schema whose columns PREFIX_SCHEMA and `table_column` name the table.
std::string naming(std::string_view table, std::string_view prefix, std::string_view table_column) {
  const std::size_t point = table.find('.');
  return fmt::format("{}_SCHEMA = {} AND {} = {}", prefix,
                     point == std::string_view::npos ? "DATABASE()" : literal(table.substr(0, point)), table_column,
                     literal(table.substr(point + 1)));
}

Result<std::vector<Definition>> read_definitions(Connection& database, const std::string& table,
                                                 const std::string& create) {
  enum : unsigned char { name, type, collation, nullable, key, default_value, extra, privileges, comment };
  const auto shown = TAKE(database.rows("SHOW FULL COLUMNS FROM " + quoted_table(table)));
  std::vector<Definition> columns;
  for (const auto& row : shown) {
    const auto cell = [&](std::size_t i) { return row.at(i).value_or(""); };
    const std::string json_check = fmt::format("CHECK (json_valid({}))", quoted_name(cell(name)));
    columns.push_back({cell(name), cell(type), cell(collation), cell(comment), text::lower_case(cell(extra)),
                       cell(nullable) == "YES", row.at(default_value).has_value(),
                       create.find(json_check) != std::string::npos,
                       cell(privileges).find("select") != std::string::npos});
  }
  return columns;
}

// MariaDB appends the end of a row's period to each unique index of a system-versioned table.
bool is_row_end(const std::string& column, const std::string& create) {
  if (create.find(" WITH SYSTEM VERSIONING") == std::string::npos) return false;
  const std::size_t period = create.find("PERIOD FOR SYSTEM_TIME (");
  if (period == std::string::npos) return column == "row_end";
  return create.substr(period, create.find(')', period) - period).ends_with(quoted_name(column));
}

Result<std::vector<UniqueIndex>> read_unique_indexes(Connection& database, const std::string& table,
                                                     const std::string& create) {
  constexpr std::size_t non_unique = 1, name = 2, column = 4, prefix_length = 7, index_type = 10;
  const auto shown = TAKE(database.rows("SHOW INDEX FROM " + quoted_table(table)));
  std::vector<UniqueIndex> indexes;
  for (const auto& row : shown) {
    if (row.at(non_unique) != "0" || is_row_end(row.at(column).value_or(""), create)) continue;
    if (indexes.empty() || indexes.back().name != row.at(name)) indexes.push_back({row.at(name).value_or("")});
    indexes.back().columns.push_back(row.at(column).value_or(""));
    if (row.at(prefix_length) || row.at(index_type) != "BTREE") indexes.back().is_plain = false;
  }
  return indexes;
}

}  // namespace

const Definition* TableFacts::column(std::string_view name) const {
  const auto found = std::ranges::find(columns, text::lower_case(name),
                                       [](const Definition& one) { return text::lower_case(one.name); });
  return found == columns.end() ? nullptr : &*found;
}

Result<std::optional<TableKind>> read_kind(Connection& database, const std::string& table) {
  const auto found =
      TAKE(database.rows("SELECT ENGINE, TABLE_COMMENT, TABLE_TYPE FROM information_schema.TABLES WHERE " +
                         naming(table, "TABLE", "TABLE_NAME")));
  if (found.empty()) return std::optional<TableKind>();
  const auto& row = found.front();
  // The comment of a table that the server cannot open has the reason.
  if (!row[0] && row[2] != "VIEW")
    return Error{Code::io, fmt::format("database: table {}: {}", table, row[1].value_or(""))};
  return std::optional(TableKind{row[0].value_or(""), row[1].value_or("")});
}

Status check_transactions(const std::string& table, const TableKind& kind) {
  if (kind.engine == "InnoDB") return Ok{};
  if (kind.engine.empty())
    return Error{Code::invalid,
                 fmt::format("{} is a view, whose tables may have no transactions: name the table itself", table)};
  return Error{Code::invalid, fmt::format("table {} has the engine {}, and without InnoDB's transactions a crash "
                                          "would repeat or lose rows: ALTER TABLE {} ENGINE = InnoDB",
                                          table, kind.engine, quoted_table(table))};
}

std::string hold_definition_sql(const std::string& table) {
  return fmt::format("SELECT 1 FROM {} LIMIT 0", quoted_table(table));
}

Result<TableVersion> read_version(Connection& database, const std::string& table) {
  const auto shown = TAKE(database.rows(
      fmt::format("SHOW CREATE TABLE {}; SELECT TRIGGER_NAME, ACTION_STATEMENT FROM information_schema.TRIGGERS "
                  "WHERE {} ORDER BY 1",
                  quoted_table(table), naming(table, "EVENT_OBJECT", "EVENT_OBJECT_TABLE"))));
  TableVersion version;
  for (const auto& row : shown)
    (&row == shown.data() ? version.definition : version.triggers) += row.at(1).value_or("");
  constexpr std::string_view counter = " AUTO_INCREMENT=";
  std::string& create = version.definition;
  if (const std::size_t at = create.find(counter, create.find("\n) ENGINE=")); at != std::string::npos)
    create.erase(at, create.find(' ', at + 1) - at);
  return version;
}

// The version comes first: if the table is altered meanwhile, the next write finds it outdated.
Result<TableFacts> read_facts(Connection& database, const std::string& table) {
  auto version = TAKE(read_version(database, table));
  auto columns = TAKE(read_definitions(database, table, version.definition));
  auto indexes = TAKE(read_unique_indexes(database, table, version.definition));
  return TableFacts{std::move(version), std::move(columns), std::move(indexes)};
}

Result<TableFacts> read_view_facts(Connection& database, const std::string& view) {
  auto columns = TAKE(read_definitions(database, view, ""));
  return TableFacts{{}, std::move(columns), {}};
}

Result<TableFacts> read_readable_facts(Connection& database, const std::string& table) {
  auto facts = read_facts(database, table);
  if (facts || !database.was_denied()) return facts;
  facts = read_view_facts(database, table);
  if (!facts) return facts;
  auto indexes = read_unique_indexes(database, table, "");
  if (!indexes && !database.was_denied()) return std::move(indexes).error();
  if (indexes) facts->indexes = std::move(*indexes);
  return facts;
}

}  // namespace edgelog::connect::mysql
