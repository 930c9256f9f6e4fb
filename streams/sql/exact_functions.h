#pragma once
// The functions through which a rewritten SELECT keeps the digits and fractions that SQLite would drop.
#include <string_view>

#include "common/sqlite/database.h"

namespace edgelog::streams {

// Whether `text` is an integer beyond 64 bits, such as the number of a SIM card.
bool is_wide_integer(std::string_view text);
void add_exact_functions(sqlite::Database& database);

}  // namespace edgelog::streams
