#pragma once
// Settles what a query's file leaves open: `time`, `strict`, and `zone`. A query that has run
// keeps what it had, so that its results stay true. Its checkpoints tell that, or its results once those have expired.
#include <atomic>
#include <string>

#include "streams/kafka/assignment.h"

namespace edgelog::streams {

struct SettledQuery {
  Query query;
  std::string warning = {};  // if the same file would mean something else to `try`, or on another server
};

Result<bool> has_run(const Assignment& task, const std::atomic<bool>& stop);
// Code::invalid if a new query needs one zone for all sites, and they have several.
Result<SettledQuery> settle_defaults(const Assignment& task, const std::atomic<bool>& stop);
// What that does to the zone of a query in a new installation whose sites have these labels.
Status give_new_zone(Query& query, bool keeps_to_sites, const std::shared_ptr<const ZoneLabels>& labels);

}  // namespace edgelog::streams
