#pragma once
// Shows the rows of an input topic to SQLite as a virtual table (https://sqlite.org/vtab.html).
#include <deque>

#include "common/sqlite/database.h"
#include "streams/query/keyed_rows.h"
#include "streams/sql/event_columns.h"
#include "streams/sql/row_index.h"

namespace edgelog::streams {

inline constexpr const char* source_plan_mark = "input topic";  // ends this table's line in a query plan

// may_equal_N(TABLE.time_ms, VALUE) is true for every row. It lets the table skip the rows for which its joined
// expression number N is not VALUE.
inline constexpr std::string_view may_equal_function = "may_equal_";
void add_may_equal(sqlite::Database& database, std::size_t count);

struct SourceTable {
  SourceTable(const Query& query, const Source& of, const std::string& directory)
      : source(of), windowed(query.windows), memory(query.memory), rows(query, directory) {}

  // This object outlives the database.
  Status create(sqlite::Database& database);
  // Before the first row. False if the table has a column of that name already.
  Result<bool> add(sqlite::Database& database, EventColumn column);
  void clear();  // after each run

  const Source& source;
  const bool windowed;
  const std::size_t memory;
  std::vector<EventColumn> event_columns;  // their cells follow those of the declared fields
  KeyedRows rows;
  std::deque<RowIndex> indexes;                     // that the query planner has asked for
  std::span<sqlite::Statement> joined_expressions;  // each gives one value for each row of a table
  Millis window = 0;

  // A query without windows has these instead of `rows`.
  std::span<const Row> records;
  std::size_t current = 0;  // the last one that the SELECT has reached
  std::size_t scans = 0;    // of this run
};

}  // namespace edgelog::streams
