#pragma once
// Takes imports back. Every step may be repeated, so the same command finishes one that was interrupted.
#include "cli/import/records.h"
#include "cli/lake/lakes.h"

namespace edgelog::ops::importing {

// The preview: what goes, and which copies the command cannot reach. The cluster knows all topics.
Result<std::vector<std::string>> describe_undo(Cluster& cluster, const ImportRecord& record, const Imports& all);

// Our readers skip the events from then on.
Status hide_import(Cluster& cluster, ImportRecord record);
// Waits until each lake that has their topic has lost the rows. A lake that is set up later never keeps them.
Status erase_from_lakes(Cluster& cluster, const std::vector<ImportRecord>& records, Duration timeout);

}  // namespace edgelog::ops::importing
