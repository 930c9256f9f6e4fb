#pragma once
// A missing period that no repair brings back. Readers name it and go on.
#include "lake/iceberg/holes.h"
#include "lake/reader/archive.h"

namespace edgelog::ops {

inline bool is_hole(const MissingPeriod& missing) { return missing.kind == MissingPeriod::Kind::hole; }

// Adds those that meet the selection to what the archive misses.
void name_holes(std::vector<lake::Hole> holes, Archive::State& state);

}  // namespace edgelog::ops
