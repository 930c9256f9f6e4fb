#pragma once
// How an answer names the events that it lacks. A viewer learns the period, but not the cause.
#include "console/visit.h"
#include "lake/reader/missing.h"

namespace edgelog::ops::console {

std::string missing_period_text(const Visit& visit, const MissingPeriod& missing);
// Writes the members `missing` and `missing_periods`, if anything is missing.
void put_missing_period(Document& out, const Visit& visit, const MissingPeriods& periods);
// Whether the caller of a download has promised to look at `missing`.
bool accepts_partial_file(const Visit& visit);
// For an answer that would pass for the whole, or whose cursor would pass those events.
Status refuse_if_missing(Visit& visit, const MissingPeriods& periods);

}  // namespace edgelog::ops::console
