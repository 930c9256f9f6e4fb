#pragma once
// Shows the rows of an input topic to SQLite as a virtual table (https://sqlite.org/vtab.html).
#include <optional>

#include "common/sqlite/database.h"
#include "streams/query/keyed_rows.h"

namespace edgelog::streams {

inline constexpr const char* source_plan_mark = "input topic";  // ends this table's line in a query plan

struct SourceTable {
  SourceTable(const Query& query, const Source& of, const std::string& directory)
      : source(of), windowed(query.windows), rows(query, directory) {}

  // This object outlives the database.
  Status create(sqlite::Database& database);

  const Source& source;
  const bool windowed;
  KeyedRows rows;
  Millis window = 0;
};

}  // namespace edgelog::streams
