#pragma once
// What to write for the forms of PostgreSQL and DuckDB that SQLite lacks. Nothing is rewritten.
#include <string>
#include <string_view>

namespace edgelog::streams {

// For a SELECT that SQLite has refused. It names all such forms, so that the next try can be right. Empty if there is
// none.
std::string advice_on_other_dialects(std::string_view sql);

}  // namespace edgelog::streams
