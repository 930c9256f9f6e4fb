#pragma once
// The columns with which every topic's table begins.
#include "lake/rows/rows.h"

namespace edgelog::lake {

namespace fixed {
enum : std::size_t { event_time, site, device, arrival_time, clock, partition, offset, tombstone, misfits, raw, count };
}

inline Columns fixed_columns() {
  return {{"event_time", Type::time},      {"site", Type::text},
          {"device", Type::text},          {"arrival_time", Type::time},
          {"edgelog_clock", Type::text},   {"kafka_partition", Type::integer},
          {"kafka_offset", Type::integer}, {"kafka_tombstone", Type::boolean},
          {"misfits", Type::json},         {"raw", Type::binary}};
}

}  // namespace edgelog::lake
