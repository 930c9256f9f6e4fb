// StoredRows of MySQL and MariaDB.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "connect/adapters/mysql/schema.h"
#include "connect/adapters/mysql/store.h"

namespace edgelog::connect::mysql {
namespace {

// These lift the owner's limit on the time of one statement. MySQL has one only for SELECT, and ignores a hint of 0.
constexpr const char* without_mariadb_limit = "/*M!100102 SET STATEMENT max_statement_time = 0 FOR */";
constexpr const char* without_mysql_limit = "/*+ MAX_EXECUTION_TIME(2147483647) */";

// `facts` are null for a table that was never described, which then has no TIMESTAMP.
std::string read_in_utc(const TableFacts* facts, const Column& column) {
  const Definition* const definition = facts == nullptr ? nullptr : facts->column(column.name);
  return definition == nullptr ? quoted_name(column.name) : selected_in_utc(*definition);
}

// Each cell is hashed alone, since a text that is longer than a packet would become NULL.
std::string fingerprint_sql(const TableFacts* facts, const std::vector<Column>& columns) {
  std::vector<std::string> parts;
  for (const Column& column : columns)
    parts.push_back(fmt::format("IFNULL(SHA2({}, 256), '-')", read_in_utc(facts, column)));
  return fmt::format("SHA2(CONCAT({}), 256)", fmt::join(parts, ", "));
}

}  // namespace

class Store::RowAccess final : public StoredRows {
 public:
  explicit RowAccess(Store& store) : store_(store), database_(store.database_) {}

  Result<bool> has_table(const std::string& table) override {
    TRY(store_.connect());
    const auto kind = TAKE(read_kind(database_, table));
    return kind.has_value();
  }

  Result<Description> describe(const std::string& table) override {
    const auto kind = TAKE(read_kind(database_, table));
    const bool is_view = kind && kind->engine.empty();
    auto facts = TAKE(is_view ? read_view_facts(database_, table) : read_facts(database_, table));
    Description description;
    for (const Definition& column : facts.columns) description.columns.push_back(column_of(column));
    const auto noted = TAKE(read_own(database_, table));
    description.own = noted ? noted : own_by_comments(facts.columns);
    described_[table] = std::move(facts);
    return description;
  }

  Result<std::vector<std::string>> marked_tables() override {
    const auto found = TAKE(database_.rows(
        "SELECT DISTINCT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.COLUMNS JOIN "
        "information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME) WHERE TABLE_SCHEMA = DATABASE() AND TABLE_TYPE <> "
        "'VIEW' AND COLUMN_COMMENT = " +
        literal(device_time_comment)));
    std::vector<std::string> tables;
    for (const auto& row : found) tables.push_back(row.front().value_or(""));
    return tables;
  }

  // DELETE HISTORY takes no condition on the rows, so it would also take the versions that the owner wants.
  Result<std::vector<OtherCopy>> copies_of(const std::string& table) override {
    const TableFacts* const facts = facts_of(table);
    if (facts == nullptr || !facts->version.definition.contains("WITH SYSTEM VERSIONING"))
      return std::vector<OtherCopy>();
    return std::vector<OtherCopy>{
        {fmt::format("Deleted rows in the history of the system-versioned table {}", table),
         fmt::format("run `DELETE HISTORY FROM {}`, which removes the earlier versions of all its rows", table)}};
  }

  Status scan(const std::string& table, const std::vector<Column>& columns, const Visit& visit) override {
    std::string selected = fingerprint_sql(facts_of(table), columns);
    for (const Column& column : columns) selected += ", " + read_in_utc(facts_of(table), column);
    const std::string sql =
        fmt::format("{} SELECT {} {} FROM {}", without_mariadb_limit, database_.is_mariadb() ? "" : without_mysql_limit,
                    selected, quoted_table(table));
    return database_.stream(sql, [&](std::span<const Text> row) { return visit(row[0].value_or(""), row.subspan(1)); });
  }

  Result<std::int64_t> erase_rows(const std::string& table, const std::vector<Column>& columns,
                                  std::span<const std::string> fingerprints) override {
    constexpr std::size_t listed_bytes = 67;
    const std::size_t at_once = std::max<std::size_t>(1, database_.statement_bytes_max() / 2 / listed_bytes);
    std::int64_t deleted = 0;
    while (!fingerprints.empty()) {
      const auto part = fingerprints.first(std::min(at_once, fingerprints.size()));
      fingerprints = fingerprints.subspan(part.size());
      TRY(database_.run(fmt::format("{} DELETE FROM {} WHERE {} IN ('{}')", without_mariadb_limit, quoted_table(table),
                                    fingerprint_sql(facts_of(table), columns), fmt::join(part, "','"))));
      deleted += static_cast<std::int64_t>(database_.matched().at(0));
    }
    return deleted;
  }

  std::string files_step(const std::string& table) const override {
    return fmt::format(
        "run `OPTIMIZE TABLE {}`, and `FLUSH BINARY LOGS; PURGE BINARY LOGS BEFORE NOW()` once replicas have caught "
        "up; InnoDB's redo and undo logs keep them until later writes reuse those, and backups until you delete "
        "them",
        table);
  }

 private:
  const TableFacts* facts_of(const std::string& table) const {
    const auto found = described_.find(table);
    return found == described_.end() ? nullptr : &found->second;
  }

  Store& store_;
  Connection& database_;
  std::map<std::string, TableFacts> described_;
};

StoredRows* Store::stored_rows() {
  if (!row_access_) row_access_ = std::make_unique<RowAccess>(*this);
  return row_access_.get();
}

}  // namespace edgelog::connect::mysql
