#pragma once
// Reads the Parquet files that writer.h writes, one row group at a time. Other bytes are Code::corrupt.
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/lake/rows/rows.h"

namespace edgelog::lake::parquet {

struct Group {
  std::uint64_t offset = 0, bytes = 0;  // In the file.
  std::size_t rows = 0;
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

}  // namespace edgelog::lake::parquet
