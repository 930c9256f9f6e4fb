#pragma once
// Takes imports back. Every step may be repeated, so the same command finishes one that was interrupted.
#include "cli/import/records.h"
#include "cli/lake/lakes.h"

namespace edgelog::ops::importing {

// The preview: what goes, and which copies the command cannot reach. The cluster knows all topics.
Result<std::vector<std::string>> describe_undo(Cluster& cluster, const ImportRecord& record, const Imports& all);

// Our readers skip the events from then on.
Status hide_import(Cluster& cluster, ImportRecord record);
// Asks lakes and sinks to delete the import's rows of that topic, unless an earlier run has. A lake that is set up
// later never keeps them.
Result<lake::Request> store_undo_request(Cluster& cluster, cli::ErasureTopic& stored, const ImportRecord& record,
                                         const std::string& topic);
// Where the events begin, by topic and partition. It leaves out a topic that is no longer the one that got them.
std::map<std::string, std::map<PartitionIndex, std::int64_t>> starts_of(Cluster& cluster,
                                                                        const std::vector<ImportRecord>& records);

}  // namespace edgelog::ops::importing
