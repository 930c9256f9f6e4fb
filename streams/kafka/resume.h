#pragma once
// Finds out where a task continues. Call it after Publisher::open(), when no earlier owner can commit any more.
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

// Gives a checkpoint for each input, and fills previous(). Records that retention took are reported in `outbox`.
Result<std::vector<Checkpoint>> resume(const Assignment& task, KafkaReader& reader, Select& select, Outbox& outbox,
                                       const std::atomic<bool>& stop);

}  // namespace edgelog::streams
