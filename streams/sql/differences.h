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

  // Adds noted_quotient() and noted_cast(), and replaces LIKE. This object outlives the database.
  void watch(sqlite::Database& database);
  std::vector<std::string> sentences() const;
};

}  // namespace edgelog::streams
