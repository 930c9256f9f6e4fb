#pragma once
// Tells how a SELECT uses a column of a CSV table, before the table is loaded and the names can be resolved.
#include <string_view>

#include "streams/query/csv_dates.h"
#include "streams/query/query.h"

namespace edgelog::streams {

DateUse use_of_dates(const Query& query, std::string_view column);

}  // namespace edgelog::streams
