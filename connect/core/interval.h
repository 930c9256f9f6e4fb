#pragma once
// What a PostgreSQL interval column would round or drop.
// https://www.postgresql.org/docs/current/datatype-datetime.html#DATATYPE-INTERVAL-INPUT
#include <string_view>

#include "connect/core/row.h"

namespace edgelog::connect {

// Judges each quantity of `text` alone, so it errs towards false: "30 min 30 min" is not known to be whole hours. The
// database judges the syntax.
bool interval_keeps(const Column& column, std::string_view text);

}  // namespace edgelog::connect
