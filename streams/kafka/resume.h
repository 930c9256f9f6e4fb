#pragma once
// Finds out where a task continues. `stored` comes from Publisher::committed().
#include <vector>

#include "common/rdkafka/transactions.h"
#include "streams/core/checkpoint.h"
#include "streams/kafka/input_ids.h"
#include "streams/kafka/lake_start.h"
#include "streams/kafka/result_marks.h"

namespace edgelog::streams {

// Gives a checkpoint for each input, and fills previous(). Records that retention took, and that no lake has, are
// reported in `outbox`.
Result<std::vector<Checkpoint>> resume(const Assignment& task, KafkaReader& reader, const rdkafka::GroupOffsets& stored,
                                       Select& select, const InputIds& ids, ResultMarks& marks, LakeStart& lake,
                                       const UndoneList& undone, Outbox& outbox, const std::atomic<bool>& stop);

}  // namespace edgelog::streams
