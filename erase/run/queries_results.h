#pragma once
// Finds and hides the results that stem from what was taken back, but that no request names.
#include "cli/lake/queries.h"
#include "erase/run/queries_list.h"

namespace edgelog::ops::erasing {

// Hides each retraction with edgelog.again and the results that it retracts, and those that a correction with that
// header has replaced at the offsets `since` or later. That changes no window's outcome.
Status hide_replaced_results(Cluster& cluster, const std::string& topic, const std::vector<std::int64_t>& since);
// Hides what a query without windows has made of an import.
Status hide_imported_results(Cluster& cluster, const std::string& topic, const std::string& import);

// A result of a query without windows has the time of its record. So it stems from an erased event if no other event
// has that time, or none has that time and its key. This hides those, if `may_hide`, and returns the times of the
// results that may stem from one and stay.
Result<std::set<std::int64_t>> hide_derived_results(Cluster& cluster, const cli::QueryLink& query,
                                                    const std::vector<ListedEntry>& entries, bool may_hide);

}  // namespace edgelog::ops::erasing
