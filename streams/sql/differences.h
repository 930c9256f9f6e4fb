#pragma once
// In a few places, SQLite answers an ordinary SELECT differently from PostgreSQL or DuckDB. A question keeps SQLite's
// answer, which its query file would give too, and tells its author if the difference has touched a value. One thread.
#include <string>
#include <vector>

#include "common/sqlite/database.h"

namespace edgelog::streams {

struct Differences {
  bool dropped_fraction = false;  // in a division of two whole numbers
  bool kept_fraction = false;     // in x / 10 * 10
  bool cut_in_cast = false;       // where the others round
  bool ignored_case = false;      // in LIKE
  bool divided_by_zero = false;
  bool kept_number = false;     // in a CAST to BOOLEAN
  bool wrote_fraction = false;  // of a whole number, into a text

  // Adds the functions whose names begin with noted_, and replaces LIKE. This object outlives the database.
  void watch(sqlite::Database& database);
  // Adds only those for quotients and casts, for a query file.
  void watch_in_file(sqlite::Database& database);
  std::vector<std::string> sentences() const;
};

}  // namespace edgelog::streams
