#pragma once
// How an answer names the events that the lake could not give. A viewer learns the period, but not the cause.
#include "console/visit.h"
#include "lake/reader/archive.h"

namespace edgelog::ops::console {

std::string missing_period_text(const Visit& visit, const MissingPeriod& missing);
// Writes the member `missing`, if anything is.
void put_missing_period(Document& out, const Visit& visit, const std::optional<MissingPeriod>& missing);
// Whether the caller of a download has promised to look at `missing`.
bool accepts_partial_file(const Visit& visit);
// For an answer that would pass for the whole, or whose cursor would pass those events.
Status refuse_if_missing(Visit& visit, const std::optional<MissingPeriod>& missing);

}  // namespace edgelog::ops::console
