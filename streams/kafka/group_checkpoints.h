#pragma once
// Reads all that a query has committed, for whichever topics.
#include <string>
#include <utility>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/kafka/scan.h"

namespace edgelog::streams {

using GroupCheckpoints = std::vector<std::pair<Place, Checkpoint>>;

// Gives none for a group that does not exist, or that the user may not read.
Result<GroupCheckpoints> read_group(rd_kafka_t* client, const std::string& group, int wait_ms);

}  // namespace edgelog::streams
