#pragma once
// In a few places, SQLite answers an ordinary SELECT differently from PostgreSQL or DuckDB. A question keeps SQLite's
// answer, which its query file would give too, and tells its author if the difference has touched a value. One thread.
#include <string>
#include <string_view>
#include <vector>

#include "common/sqlite/database.h"

namespace edgelog::streams {

// A question refuses its answer for this difference alone. A running query only reports it, and never stops.
inline constexpr std::string_view dropped_fraction_advice =
    "a division of two whole numbers dropped its fraction, as 7 / 2 gives 3; write 1.0 * a / b to keep it, or "
    "floor(1.0 * a / b) to drop it";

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
