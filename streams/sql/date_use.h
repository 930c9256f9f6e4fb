#pragma once
// Tells from the words around a column's name how a SELECT uses it. Tables are loaded before SQLite can judge the
// SELECT, so this works on any text.
#include <string_view>

#include "streams/query/csv_dates.h"

namespace edgelog::streams {

DateUse use_of_dates(std::string_view sql, std::string_view column);

}  // namespace edgelog::streams
