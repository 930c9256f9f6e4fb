#pragma once
// Erases what deleted events have left in the free pages of a log that is too large to rewrite. SQLite has no call for
// that, so this follows its file format (https://sqlite.org/fileformat2.html#the_freelist). The log's thread.
#include <cstdint>
#include <optional>

#include "edge-agent/adapters/log/sqlite.h"

namespace edgelog::agent {

// One step, which covers at most 1 MiB from the page with that number on, and writes only where it finds remains.
// Returns the page at which to go on, or nothing at the end. Commits may lie between steps, but no statement may be
// under way. Code::corrupt: the list of free pages is inconsistent, and nothing was written.
Result<std::optional<std::int64_t>> wipe_free_pages(Database& database, std::int64_t from);

}  // namespace edgelog::agent
