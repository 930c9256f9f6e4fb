#pragma once
// A restore keeps the past of the queries' lookup tables. Queries compute the windows since the backup again. With the
// backup's tables they would bill a former tenant, beside the later one that sinks and lakes still have.
#include "cli/backup/present_log.h"
#include "cli/backup/stored_table.h"

namespace edgelog::backup {

// `store` has the new log, and `present` is the one that it replaces. A topic that is damaged there stays the backup's.
Status keep_later_tables(PresentLog& present, broker::Store& store, const broker::Controller& controller,
                         WallMillis at);

}  // namespace edgelog::backup
