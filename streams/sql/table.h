#pragma once
// The copy of a file or topic that a SELECT joins with. A copy holds no lock on the user's database, and can have the
// indexes that the SELECT needs. One thread.
#include <array>
#include <optional>
#include <string>

#include "common/sqlite/database.h"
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

 private:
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
  Decoder decoder_;
  std::size_t applied_ = 0;
};

}  // namespace edgelog::streams
