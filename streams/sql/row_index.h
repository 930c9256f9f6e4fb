#pragma once
// Finds the rows of a window by the values of some columns, for joins with =. It holds only their hashes and places, so
// the rows may be in scratch files. One thread.
#include <cstdint>
#include <span>
#include <vector>

#include "streams/query/keyed_rows.h"

struct sqlite3_value;

namespace edgelog::streams {

// The columns of a topic's table. The cells are time_ms and the fields.
enum SourceColumn { key_column, window_column, first_cell_column };

class RowIndex {
 public:
  struct Entry {
    std::uint32_t hash, group, row;  // rows count from 1 in their group
    std::uint32_t chunk, at, size;
  };

  explicit RowIndex(std::vector<int> columns) : columns_(std::move(columns)) {}
  const std::vector<int>& columns() const { return columns_; }

  // Does nothing if it is built already. Code::full if it needs more than `bytes_max`.
  Status build(const KeyedRows& rows, std::size_t cells_per_row, std::size_t bytes_max);
  void clear();
  // Every row that can equal `values` under any of SQLite's conversions and collations, and perhaps others, in the
  // order of a scan.
  std::span<const Entry> find(std::span<sqlite3_value*> values) const;

 private:
  std::vector<int> columns_;
  std::vector<Entry> entries_;  // sorted
  bool built_ = false;
};

}  // namespace edgelog::streams
