#pragma once
// How far a query has come, as the queries that read its results learn it from its committed checkpoints.
#include <cstdint>
#include <utility>
#include <vector>

#include "streams/core/checkpoint.h"

namespace edgelog::streams {

struct Delivered {
  // All results before this time are written; only corrections may follow. 0: the query has not come anywhere yet.
  Millis done = 0;
  // The time on the clock at which `done` should move next. If it is later than `done`, then `done` is the start of a
  // window, and nothing older is on its way.
  Millis due = 0;
  Millis ends = no_time;  // the end of the window that starts at `done`, if the query tells it

  // The event time of a partition that is read to its end, for a query that closes its windows `wait` after theirs.
  Millis event_time(Millis wait) const;
  // Makes this the progress of two writers together.
  void join(const Delivered& other);
};

// Takes the checkpoints of one query, each with the number of its partition. They may include some of a topic that the
// query no longer reads, and lack those of a task that has never run.
Delivered delivered_by(const std::vector<std::pair<std::int32_t, Checkpoint>>& checkpoints);

}  // namespace edgelog::streams
