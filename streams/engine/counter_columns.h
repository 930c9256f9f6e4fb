#pragma once
// Computes the hidden columns behind consumption() and consumption_in_doubt().

#include <span>
#include "common/meter/intervals.h"
#include "streams/engine/stored_row.h"

namespace edgelog::streams {

// The number in a declared field; nothing if it has none.
std::optional<double> counter_reading(const StoredRow& row, std::size_t field);

// The use of intervals that stands in for a counter before its first reading, and from its last one on.
struct Intervals {
  std::size_t counter = 0, field = 0;  // among the declared fields
  meter::Span covered = {};
  std::vector<meter::Reading> all = {};  // the meter's intervals of all times, if the counter covers anything
};

// Takes the sorted rows of one key, and passes on those from `window` on with their columns. `doubts` counts the steps
// in doubt.
Status pass_on_with_counters(const Source& source, std::span<const StoredRow> rows, Millis window, const TakeRow& take,
                             std::uint64_t& doubts, std::span<const Intervals> intervals = {});

}  // namespace edgelog::streams
