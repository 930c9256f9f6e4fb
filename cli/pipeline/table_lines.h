#pragma once
// A lookup table's file as a worker reads it, so that the way in which it was saved makes no difference. Pure.
#include <string>

#include "streams/query/query.h"

namespace edgelog::ops::applying {

// A line for the columns, and one for each row. A file that is no CSV stays as it is.
std::string lines_of_table(const streams::TableSpec& table, const std::string& bytes);

}  // namespace edgelog::ops::applying
