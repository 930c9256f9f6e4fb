#pragma once
// Decides which of a table's files become one, and which have outlived the retention.
#include <vector>

#include "lake/iceberg/manifest.h"

namespace edgelog::lake {

using FileList = std::vector<const DataFile*>;

// A merged file is built in memory, which limits it.
inline constexpr std::int64_t merged_bytes_max = 48 << 20;

struct Ages {
  std::int64_t now_ms = 0;        // The table's.
  std::int64_t retention_ms = 0;  // 0 is unlimited.
};

// Ten files of one month and of similar size, so that a row is rewritten about three times; or all the small files of a
// month that has got no row for a day. It is empty if there is nothing to do.
FileList plan_merge(const FileList& files, Ages ages, const Eras& eras = {});
FileList past_retention(const FileList& files, Ages ages);

}  // namespace edgelog::lake
