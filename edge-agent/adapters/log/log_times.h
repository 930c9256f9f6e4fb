#pragma once
// The table `times` of the agent's log, which has one row. Versions up to 0.6 neither make nor read it.
#include "edge-agent/adapters/log/sqlite.h"
#include "edge-agent/core/time_rows.h"

namespace edgelog::agent {

Status write_times(Database& database, const TimesRow& row);
// Leaves `out` as it is if there is no such table. Code::corrupt: the row is not as it was written.
Status read_times(Database& database, TimesRow& out);

}  // namespace edgelog::agent
