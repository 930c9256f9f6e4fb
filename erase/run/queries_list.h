#pragma once
// What await_queries() reads from edgelog.undone.
#include "erase/request/request.h"
#include "ops/kafka/undone_entries.h"

namespace edgelog::ops::erasing {

struct ListedEntry {
  std::int64_t offset = 0;
  UndoneEntry entry;
};
// The newest record of each key. It refreshes the cluster's topics.
Result<std::vector<ListedEntry>> read_undone_entries(Cluster& cluster);
// Whether the table of the request's topic has rows that it names, wherever they arrived.
Result<bool> lake_has_rows(Cluster& cluster, const lake::Request& request);

}  // namespace edgelog::ops::erasing
