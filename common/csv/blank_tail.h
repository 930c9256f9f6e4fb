#pragma once
#include <cstddef>

namespace edgelog::csv {

// How many blank cells a row has behind `columns`: some programs end each row with a separator.
template <class Texts>
std::size_t blank_tail(const Texts& cells, std::size_t columns) {
  std::size_t tail = 0;
  while (columns + tail < cells.size() && cells[cells.size() - 1 - tail].empty()) ++tail;
  return tail;
}

}  // namespace edgelog::csv
