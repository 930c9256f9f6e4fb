#pragma once
// The rows in a file's first lines, as find_layout() sees them.
#include "common/csv/layout.h"

namespace edgelog::csv {

struct SampledRow {
  std::size_t line = 0, behind = 0;  // the indexes of its first line, and of the line after it
  std::vector<std::string> cells;
};

// Leaves out the blank ones.
std::vector<SampledRow> sampled_rows(std::span<const std::string> lines, Dialect dialect);

}  // namespace edgelog::csv
