#pragma once
// The column with the producer id of a row's batch, by which a union read decides who may see the row. It passes for a
// nested column. Every real path has a dot and its path has none, so no event can fill it, even through a worker of
// 0.7.
#include "lake/rows/rows.h"

namespace edgelog::lake {

inline constexpr std::string_view producer_path = "(producer id of the batch)";
inline constexpr std::size_t no_column = SIZE_MAX;

// It is no_column in a table that has recorded no sender.
inline std::size_t producer_column_in(const Columns& columns) {
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (columns[i].nested && columns[i].field == producer_path) return i;
  return no_column;
}

}  // namespace edgelog::lake
