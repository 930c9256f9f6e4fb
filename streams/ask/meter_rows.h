#pragma once
// Computes consumption() meter by meter. A question has all readings at hand, so it sorts each meter's once, where a
// running query sorts those of all meters for each window.
#include <string>
#include <vector>

#include "streams/engine/stored_row.h"
#include "streams/query/keyed_rows.h"

namespace edgelog::streams {

// The row without its key, as a view of `buffer`.
std::string_view pack_meter_row(const StoredRow& row, std::string& buffer);

struct MeterRows {
  std::string_view key;
  std::string packed;  // all its rows, in any order
};

// Takes groups of packed rows off `rest` until it has `bytes_min`. Code::unsupported: one needs more than `memory`.
Result<std::vector<MeterRows>> load_meters(KeyedRows::Groups& rest, std::size_t bytes_min, std::size_t memory);
// About how much memory it takes to compute them. Never 0.
std::size_t working_bytes(const std::vector<MeterRows>& meters);
// Passes on the rows of the period with their columns, meter by meter and in the order of time. Any thread.
Status pass_on_meters(const Query& query, std::size_t source, const std::vector<MeterRows>& meters, const TakeRow& take,
                      std::uint64_t& doubts);

}  // namespace edgelog::streams
