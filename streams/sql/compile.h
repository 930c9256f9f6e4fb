#pragma once
// Prepares a query's SELECT, and refuses with line and hint what cannot work.
#include <set>
#include <string>
#include <utility>

#include "common/sqlite/database.h"
#include "streams/query/query.h"

namespace edgelog::streams {

using ColumnNames = std::set<std::pair<std::string, std::string>>;  // table, column

struct Compiled {
  sqlite::Statement statement;
  ColumnNames reads;
  bool uses_previous = false;
};

Result<Compiled> compile(sqlite::Database& database, const Query& query);
// `action` continues "the SELECT".
Error needs_window(const Query& query, std::string_view action);

}  // namespace edgelog::streams
