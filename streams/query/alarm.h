#pragma once
// A query with `alarm = "TITLE"` marks its results with headers, of which `edgelog watch` makes alarms
// (docs/internals/formats.md, "Queries").
#include <string>
#include <utility>
#include <vector>

#include "streams/query/query.h"

namespace edgelog::streams {

inline constexpr const char* alarm_header = "edgelog.alarm";
inline constexpr std::string_view alarm_column = "alarm";

// Reads the key `alarm`, after `to` and `start`.
void read_alarm(const config::Table& root, Query& query);
// The names and values of the headers that each result gets; none for a query without `alarm`.
std::vector<std::pair<const char*, std::string>> alarm_headers(const Query& query);
// The value of the header edgelog.personal that this file alone calls for; empty: none. A greater one hides more.
std::string_view personal_mark_of(const Query& query);

}  // namespace edgelog::streams
