#pragma once
// Tells `edgelog erase` which result columns carry the fields of an input topic.
#include "streams/engine/evaluator.h"

namespace edgelog::streams {

// The member `origins` of the topic's checkpoint (docs/internals/formats.md, "Queries").
std::string origins_text(const std::vector<ResultField>& results, const std::string& topic);

}  // namespace edgelog::streams
