#pragma once
// What to write for the forms of PostgreSQL and DuckDB that SQLite lacks. Nothing is rewritten.
#include <string>
#include <string_view>

namespace edgelog::streams {

// The days need round(), since one of them may have 23 or 25 hours.
inline constexpr std::string_view advice_on_distances =
    "the seconds between two times are unixepoch(b) - unixepoch(a), or with their fraction "
    "round((julianday(b) - julianday(a)) * 86400, 3), and the days between two dates are "
    "round(julianday(b) - julianday(a))";

// For a SELECT that SQLite has refused. It names all such forms, so that the next try can be right. Empty if there is
// none.
std::string advice_on_other_dialects(std::string_view sql);

}  // namespace edgelog::streams
