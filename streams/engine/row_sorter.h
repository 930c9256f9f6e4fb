#pragma once
// Puts the rows of each key into the order of time, and applies another query's corrections and retractions to them.
// It works in memory. One thread.
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "streams/engine/stored_row.h"

namespace edgelog::streams {

class RowSorter {
 public:
  using TakeGroup = std::function<Status(std::span<const StoredRow> rows)>;

  explicit RowSorter(const Query& query) : query_(query) {}

  // The memory that rows take here, given their packed size.
  static std::size_t bytes_for(std::size_t rows, std::size_t packed_bytes);
  // Code::full beyond the query's `memory`.
  Status add(const StoredRow& row);
  // Calls `take` for each group that has rows left, and empties the sorter.
  Status drain(const TakeGroup& take);

 private:
  const Query& query_;
  std::string packed_;
  std::size_t rows_ = 0;
};

}  // namespace edgelog::streams
