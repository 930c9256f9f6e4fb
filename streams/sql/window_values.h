#pragma once
// window_start_ms and window_end_ms are values of the window, so they also exist where it has no row. The SELECT reads
// them through two functions of the same names.
#include <optional>
#include <string>
#include <string_view>

#include "streams/sql/draft.h"

namespace edgelog::streams {

// Takes SQLite's complaint about `sql`. If it is that one of the two names is no column, or that of several tables,
// returns the SELECT with calls in its place.
std::optional<std::string> with_window_calls(std::string_view sql, std::string_view complaint);
// Each topic has the column window_start_ms, which is NULL in a row that an outer join or an aggregate makes up. This
// replaces it by the call, unless `parent` asks whether there is a row.
void read_window_start(Draft& draft, const Expression& expression, const Expression* parent);
// SQLite names a result after its text, which is then that of a call.
std::string_view without_window_call(std::string_view result_name);

}  // namespace edgelog::streams
