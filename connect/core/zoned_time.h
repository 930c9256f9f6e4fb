#pragma once
// Rewrites a record's time for a column that has a zone, or has none. Each returns nothing if the value stays as it is.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "connect/core/row.h"

namespace edgelog::connect {

// A time without a zone counts as UTC.
std::optional<std::string> with_utc(const Value& value);
// Of a time with a zone, or of milliseconds since 1970. `local_time` is that of TableRules, and may be empty.
std::optional<std::string> in_local_time(const Value& value,
                                         const std::function<std::string(std::int64_t ms)>& local_time);

}  // namespace edgelog::connect
