#pragma once
// The parts of read_query(). Each reads some keys of a query file, and leaves its complaints with the document.
#include <string_view>
#include <vector>

#include "streams/query/query.h"

namespace edgelog::streams {

void check_topic(const config::Table& table, std::string_view key, std::string_view topic);
std::vector<Field> read_fields(const config::Table& table);

// A duration, or a number of weeks or months. A month counts as 31 days, so that it is never too short.
Millis read_span(const config::Table& table, std::string_view key, Millis fallback = 0);

// `from`, `around` and `time`.
void read_sources(const config::Table& root, Query& query);
// The index of the field that `by` names, if the table has that key.
std::optional<std::size_t> read_by(const config::Table& table, const Source& source);
// Adds a column whose value the engine computes. `key` of `table` is what asks for it.
void add_computed_column(const config::Table& table, std::string_view key, Source& source, const std::string& name);
// `window`, `zone`, `session` and what depends on them; after read_sources().
void read_windows(const config::Table& root, Query& query);

}  // namespace edgelog::streams
