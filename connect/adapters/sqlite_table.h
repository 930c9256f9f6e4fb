#pragma once
// A table or view of SQLite as a source. Numbers and texts become JSON as they are stored, blobs "\x00ff".
#include <string>

#include "common/sqlite/database.h"
#include "connect/port/table_reader.h"

namespace edgelog::connect {

// A cell as text, which may be stored in `kept`. SQLite itself would round a double to 15 digits.
std::optional<std::string_view> sqlite_cell(const sqlite::Statement& row, int column, std::string& kept);

class SqliteTable : public TableReader {
 public:
  SqliteTable(std::string path, std::string table, std::string key)
      : path_(std::move(path)), table_(std::move(table)), key_(std::move(key)) {}
  Status read(const Row& row) override;

 private:
  Result<std::string> key_expression(sqlite::Database& database);

  std::string path_, table_, key_;
};

}  // namespace edgelog::connect
