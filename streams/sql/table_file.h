#pragma once
// Reads a table from a user's SQLite file, with exactly the values that the file has.
#include <cstdint>
#include <string>
#include <vector>

#include "common/sqlite/database.h"

namespace edgelog::streams {

struct TableFile {
  sqlite::Database database;
  // A database in WAL mode needs files beside it, which a reader cannot create in a read-only folder. If they are not
  // there, nobody has it open, and it is read without locks. A writer then shows in wal_bytes() or in the file's time.
  bool unlocked = false;
};

bool is_sqlite_file(const std::string& path, std::int64_t size);
Result<TableFile> open_table_file(const std::string& path);
std::int64_t wal_bytes(const std::string& path);
// The column definitions of a table that can take these rows unchanged. Reads all rows, and resets the statement.
Result<std::vector<std::string>> columns_for_copy(sqlite::Statement& rows);

}  // namespace edgelog::streams
