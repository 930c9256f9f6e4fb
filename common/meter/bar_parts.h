#pragma once
// The two sources of a meter's bars. Only Readings uses them. `bars` has one for each span, and all times ascend.
#include "common/meter/bars.h"

namespace edgelog::meter {

// `covered` runs from the counter's first reading to its last.
void add_interval_use(std::span<Bar> bars, std::span<const Span> spans, std::span<const Reading> intervals,
                      Span covered, const Charting& charting);

// Call it second: where intervals have given a bar some use, they also answer for the time beyond the counter.
void add_counter_use(std::span<Bar> bars, std::span<const Span> spans, std::span<const Reading> readings,
                     const Charting& charting);

}  // namespace edgelog::meter
