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
// Code::invalid if a new query needs a zone, and the sites have several.
Result<SettledQuery> settle_defaults(const Assignment& task, const std::atomic<bool>& stop);

}  // namespace edgelog::streams
