#pragma once
// Turns what a sink has reported about one topic into the lines of the closing list. Pure.
#include "erase/run/store.h"
#include "ops/kafka/sink_reports.h"

namespace edgelog::ops::erasing {

// Whether the report says that its sink has obeyed the request.
bool has_obeyed(const SinkReport& report, const lake::Request& request);
// `reports` are those of all partitions of one sink and topic, and have obeyed `requests`, which are the act's.
void add_sink_lines(const Act& act, const std::vector<SinkReport>& reports, const std::vector<lake::Request>& requests,
                    Outcome& outcome);

}  // namespace edgelog::ops::erasing
