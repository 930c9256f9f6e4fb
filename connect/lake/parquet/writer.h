#pragma once
// Writes a Parquet file of flat, optional columns into memory. Each chunk is one data page, perhaps after a dictionary,
// compressed by zstd with a checksum. This header and reader.h are all that a Parquet library would replace. One
// thread.
#include <memory>
#include <string>
#include <vector>

#include "connect/lake/rows/order.h"
#include "connect/lake/rows/rows.h"

namespace edgelog::lake::parquet {

// The indexes of the columns that have a cell within `span`.
std::vector<std::size_t> used_columns(const Rows& rows, Span span);

class Writer {
 public:
  // The file has only the `used` columns of the table; Iceberg's readers take the others for null.
  Writer(const Columns& columns, std::vector<std::size_t> used, std::size_t expected_bytes = 0);
  ~Writer();

  // Appends one row group or more.
  void add(const Rows& rows, Span span);
  std::string finish();

 private:
  struct Compressor;
  void add_group(const Rows& rows, Span span);
  // Both return the size before compression.
  std::size_t add_chunk(const Column& column, const Cells& cells, Span span, std::string& chunks);
  std::size_t add_page(const std::string& body, std::size_t count, int encoding, bool is_dictionary);

  const Columns& columns_;
  std::vector<std::size_t> used_;
  std::unique_ptr<Compressor> compressor_;
  std::string file_, groups_;
  std::size_t group_count_ = 0, row_count_ = 0;
};

}  // namespace edgelog::lake::parquet
