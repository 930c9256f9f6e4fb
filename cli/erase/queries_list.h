#pragma once
// What await_queries() reads from edgelog.undone.
#include "ops/kafka/undone_entries.h"

namespace edgelog::ops::erasing {

struct ListedEntry {
  std::int64_t offset = 0;
  UndoneEntry entry;
};
// The newest record of each key. It refreshes the cluster's topics.
Result<std::vector<ListedEntry>> read_undone_entries(Cluster& cluster);

}  // namespace edgelog::ops::erasing
