#pragma once
#include <cstdint>

namespace edgelog::ops {

// Whether a reader takes the table of a query's results. The log may correct or retract any of its rows, and a row's
// site need not be its key's. So such a reader gets the rows as records from search_rows(), in the order of their
// offsets and before those of the log.
enum class QueryResults : std::uint8_t { left_out, included };

}  // namespace edgelog::ops
