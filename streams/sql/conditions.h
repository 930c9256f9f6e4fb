#pragma once
// SQLite has no boolean type, so `temperature_c > 8 AS warm` gives 1 or 0. For a query with `alarm`, such a column must
// count as boolean, or each 0 would raise the alarm.
#include <string_view>
#include <vector>

#include "streams/sql/compile.h"

namespace edgelog::streams {

// Marks the results of the outermost SELECT that are conditions as boolean.
void mark_conditions(std::string_view sql, std::vector<ResultField>& results);

}  // namespace edgelog::streams
