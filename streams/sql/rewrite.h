#pragma once
// Rewrites a SELECT where SQLite's habits would give a wrong value. It resolves each name, infers the kind of each
// expression, and applies the rules of rules.h. docs/decisions/0072 gives the reasons.
#include <string>
#include <vector>

#include "common/sqlite/database.h"
#include "streams/sql/draft.h"

namespace edgelog::streams {

struct Rewritten {
  std::string sql;
  std::vector<Kind> kinds;          // of the result columns
  ColumnNames compared_as_numbers;  // see Draft
  std::vector<std::string> joined_expressions;
  bool reads_clock = false;  // see Draft
};

// `database` has prepared the query's SELECT without an error.
Result<Rewritten> rewrite(sqlite::Database& database, const Query& query);

}  // namespace edgelog::streams
