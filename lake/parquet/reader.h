#pragma once
// Reads the Parquet files that writer.h writes, one row group at a time. Other bytes are Code::corrupt.
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "lake/rows/rows.h"

namespace edgelog::lake::parquet {

// The part of one column in a row group.
struct Chunk {
  std::size_t column = 0;               // The table's index.
  std::uint64_t offset = 0, bytes = 0;  // In the file.
  std::size_t nulls = 0;
  std::optional<std::pair<std::string, std::string>> bounds = {};  // The least and the greatest value.
};

struct Group {
  std::uint64_t offset = 0, bytes = 0;  // In the file.
  std::size_t rows = 0;
  std::vector<Chunk> chunks = {};  // In the order of the columns, and only those that have a cell.

  // Null if the column has no cell here.
  const Chunk* chunk(std::size_t column) const;
  bool has_nulls(std::size_t column) const;
  // The bounds of a column of integers or times. They are the widest if the footer states none.
  std::pair<std::int64_t, std::int64_t> span_of(std::size_t column) const;
};

struct Footer {
  std::vector<std::size_t> used;  // The table's index of each of the file's columns.
  std::vector<Group> groups;
};

// How many of the file's last bytes read_footer() needs. `tail` is any end of the file of at least eight bytes.
Result<std::size_t> footer_bytes(std::string_view tail);
Result<Footer> read_footer(std::string_view tail, const Columns& columns);
// The columns of a topic's table, as far as this file tells them. Those that it lacks are dropped ones.
Result<Columns> read_columns(std::string_view tail);

// Appends the group, whose `bytes` the caller has fetched. After an error, `rows` is of no use.
Status read_group(std::string_view bytes, const Footer& footer, const Group& group, const Columns& columns, Rows& rows,
                  std::size_t page_bytes_max = std::size_t{1} << 30);
// Decodes one chunk of the group, whose `bytes` the caller has fetched.
Result<Cells> read_chunk(std::string_view bytes, const Group& group, const Column& column);

}  // namespace edgelog::lake::parquet
