#pragma once
// Decides which records of today's log a request to erase applies to. The log may be the one of the request, a restored
// one, or a later topic of the same name.
#include <map>
#include <optional>

#include "erase/match/eraser.h"

namespace edgelog::lake {

// What one partition says of a request.
struct LandmarkFacts {
  std::int64_t first = 0, high_watermark = 0;
  std::optional<bool> same_first = {}, same_last = {};  // Nothing if there is no landmark, or no record at its offset.
  std::optional<WallMillis> oldest = {};                // The first record's time, where the request has no landmark.
};

// Where the log still has the request's last record, the request reaches the offsets below its end. A topic whose
// first record is another one is a later topic, which it does not reach. Otherwise offsets prove nothing, as after a
// restore from which agents send their events again, and it reaches the events that arrived before it was made.
Reach reach_in_log(const Request& request, const std::map<std::int32_t, LandmarkFacts>& log);

}  // namespace edgelog::lake
