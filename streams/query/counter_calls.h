#pragma once
// consumption(x) and consumption_in_doubt(x) depend on a key's earlier records, which SQL does not see. So they are
// hidden columns of the topic, which the engine computes before the SELECT filters or groups anything.

#include "streams/query/query.h"

namespace edgelog::streams {

// Reads the key `silence`, and adds those columns to the sources. Call it after the sources and windows are read.
void read_counters(const config::Table& root, Query& query);

// The SELECT with the name of its column in the place of each call.
std::string with_counter_columns(const std::string& sql);

}  // namespace edgelog::streams
