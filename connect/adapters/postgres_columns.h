#pragma once
// Reads a sink's table from PostgreSQL's catalog. Changes nothing.
#include <string>
#include <vector>

#include "connect/adapters/postgres.h"

namespace edgelog::connect {

// Empty if the table does not exist.
Result<std::vector<Column>> read_columns(Postgres& database, const std::string& table);

// Description::version.
Result<std::string> read_version(Postgres& database, const std::string& table);

struct TableTraits {
  bool may_copy = false;      // COPY refuses views and row-level security, and ignores rules
  bool row_security = false;  // for this user
};
Result<TableTraits> read_traits(Postgres& database, const std::string& table);

}  // namespace edgelog::connect
