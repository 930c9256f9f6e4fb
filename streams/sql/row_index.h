#pragma once
// Finds the rows of a window by the values of some columns, for joins with =. It holds only their hashes and places, so
// the rows may be in scratch files. One thread.
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "common/sqlite/database.h"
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

  struct Rows {
    const KeyedRows& keyed;
    std::size_t cells = 0;                     // of each row
    std::span<sqlite::Statement> expressions;  // each gives one value for each row
  };

  // Negative columns stand for expressions. The same call gives the expression of such a column.
  static int column_for_expression(int number) { return -1 - number; }

  explicit RowIndex(std::vector<int> columns) : columns_(std::move(columns)) {}
  const std::vector<int>& columns() const { return columns_; }

  // Builds it unless that is done. False if an expression fails for some row, which the SELECT may never come to.
  // Code::full if it needs more than `bytes_max`.
  Result<bool> build(const Rows& rows, std::size_t bytes_max);
  void clear();
  // Every row that can equal `values` under any of SQLite's conversions and collations, and perhaps others, in the
  // order of a scan.
  std::span<const Entry> find(std::span<sqlite3_value*> values) const;

 private:
  Result<bool> add_entries(const Rows& rows, std::size_t bytes_max);

  std::vector<int> columns_;
  std::vector<Entry> entries_;  // sorted
  std::optional<bool> usable_;  // nothing until it is built
};

}  // namespace edgelog::streams
