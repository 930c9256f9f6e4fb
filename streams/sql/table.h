#pragma once
// The copy of a file or topic that a SELECT joins with. A copy holds no lock on the user's database, and can have the
// indexes that the SELECT needs. One thread.
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "common/json/reader.h"
#include "common/sqlite/database.h"
#include "streams/core/row_versions.h"
#include "streams/query/decoder.h"
#include "streams/sql/compile.h"

namespace edgelog::streams {

class Table {
 public:
  // What load() has learned beside the rows.
  struct Loaded {
    std::string key_column, doubt;
    std::size_t rows = 0;  // of a CSV file
  };

  Table(sqlite::Database& database, const Query& query, const TableSpec& spec)
      : database_(database), query_(query), spec_(spec) {}

  // Replaces the copy. That of a topic starts empty.
  Status load();
  const Loaded& loaded() const { return loaded_; }
  // In the place of load(), if the database has the rows already.
  void adopt(const Loaded& loaded) { loaded_ = loaded; }
  bool is_of_file() const { return spec_.topic.empty(); }
  bool file_changed();
  const std::string& doubt() const { return loaded_.doubt; }  // see Select::doubt()
  Status index(const Compiled& select);
  // Applies a record of the table's topic; no value deletes the row. So does a bad one, with Code::invalid.
  Status apply(std::string_view key, std::optional<std::string_view> value);

  // table_rows.cc, for the versions of a table. A row is a JSON object with used_columns() as its members.
  std::size_t loads() const { return loads_; }
  // The first column, and each that the SELECT may read.
  const std::vector<std::string>& used_columns() const { return used_; }
  // Those with this key, or all.
  Result<RowVersions::Counts> rows(std::optional<std::string_view> key = {});
  // Adds the row `count` times, or removes it if that is negative. Its other members are ignored.
  Status change(std::string_view row, std::int64_t count);
  // How the row of this key begins.
  std::string prefix_of(std::string_view key) const;
  // Likewise for all rows whose first column is the key, or lies below it as ams/attic lies below ams.
  std::vector<std::string> prefixes_within(std::string_view key) const;

 private:
  Status find_used_columns(const Compiled& select);
  Status prepare_row_statements();
  using Version = std::array<std::int64_t, 6>;
  Version file_version();
  Status create(const std::vector<std::string>& columns, bool keyed);
  Status create_keyed(const std::vector<Field>& fields);
  Status insert(std::string_view cells);
  Status load_sqlite();
  Status copy_rows();
  Status load_topic();
  Status analyze();
  Result<bool> needs_only_key(const Compiled& select);
  Status located(Status status) const;

  sqlite::Database& database_;
  const Query& query_;
  const TableSpec& spec_;
  std::optional<sqlite::Database> file_;
  bool unlocked_ = false;  // see TableFile
  Version version_{};
  Loaded loaded_;
  sqlite::Statement insert_, erase_;
  std::size_t loads_ = 0;
  std::vector<std::string> used_;
  sqlite::Statement find_row_, add_row_, remove_row_;  // prepared on first use
  json::Reader row_reader_;
  Decoder decoder_;
  std::size_t applied_ = 0;
};

}  // namespace edgelog::streams
