#pragma once
// A missing period that no repair brings back. Readers name it and go on.
#include "lake/iceberg/holes.h"
#include "lake/reader/archive.h"

namespace edgelog::ops {

inline bool is_hole(const MissingPeriod& missing) { return missing.kind == MissingPeriod::Kind::hole; }

// Adds those that meet the selection to what the archive misses. Its sentence lists the first few, and its period spans
// them all. Any other cause prevails.
void name_holes(std::vector<lake::Hole> holes, Archive::State& state);

// The wording of every missing period. A negative start is unknown.
std::string missing_sentence(const std::string& topic, std::int64_t from_ms, std::int64_t to_ms,
                             bool is_certain = true);
std::string minute_in_utc(std::int64_t ms);

}  // namespace edgelog::ops
