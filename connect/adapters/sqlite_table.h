#pragma once
// A table or view of SQLite as a source. Numbers and texts become JSON as they are stored, blobs "\x00ff".
#include <string>

#include "common/sqlite/database.h"
#include "connect/port/table_reader.h"

namespace edgelog::connect {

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
