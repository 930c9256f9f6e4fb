#pragma once
// A table as a source reads it. One thread.
#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::connect {

// A reader makes no JSON of a larger row, and passes its key with this problem.
inline constexpr std::size_t row_bytes_max = 16 << 20;
inline constexpr const char* large_row_problem =
    "the row has more than 16 MiB; copy a view that leaves out its large columns";

struct TableRow {
  std::optional<std::string_view> key;  // nothing: one of its columns is NULL
  std::string_view json;
  std::string_view problem = {};  // why it cannot be a record
};

class TableReader {
 public:
  virtual ~TableReader() = default;
  // Calls `row` with key and JSON object of every row, all from one moment. An error from `row` ends it. Code::invalid
  // where the table cannot be a source, such as without a key.
  using Row = std::function<Status(const TableRow&)>;
  virtual Status read(const Row& row) = 0;
};

}  // namespace edgelog::connect
