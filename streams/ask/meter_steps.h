#pragma once
// Computes consumption() for one meter, whose readings pass in the order of time and are never all in memory. The steps
// are those that a running query gives each window, plus the use of intervals. Any thread.
#include <span>

#include "common/meter/counter.h"
#include "common/meter/replacement.h"
#include "streams/ask/meter_rows.h"

namespace edgelog::streams {

// Gets a row of the period, with one step for each of Source::counters.
using TakeSteps = std::function<Status(std::string_view cells, std::span<const meter::Step> steps)>;

// Gives those of the meter, for the name of a counter's field.
using ReplacementsOf = std::function<std::span<const meter::Replacement>(const std::string& field)>;

// Whether the row has a reading of one of the source's counters. If the SELECT groups rows, its time is then
// meter::booked_at() the event's.
bool has_counter_reading(const Source& source, const StoredRow& row);

// `rows` are packed by pack_meter_row(). They reach `take` in the order of time, except that many thousand rows do not
// wait for one whose step is still open, as the last reading before months of zeros is.
Status count_meter(const Query& query, std::size_t source, const Bucket& rows, const std::string& directory,
                   const ReplacementsOf& replacements_of, const TakeSteps& take);

}  // namespace edgelog::streams
