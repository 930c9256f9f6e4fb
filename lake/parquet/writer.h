#pragma once
// Writes a Parquet file of flat, optional columns into memory. Each chunk is one data page, perhaps after a dictionary,
// compressed by zstd with a checksum. This header and reader.h are all that a Parquet library would replace. One
// thread.
#include <memory>
#include <string>
#include <vector>

#include "lake/rows/order.h"
#include "lake/rows/rows.h"

namespace edgelog::lake::parquet {

class Writer {
 public:
  // The file gets every column that is not dropped, also one without a value: for `!=`, PyIceberg returns the rows of a
  // file that lacks the column, and leaves out those of a file that has nulls.
  explicit Writer(const Columns& columns, std::size_t expected_bytes = 0);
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
  std::vector<std::size_t> used_;  // The indexes of the file's columns.
  std::unique_ptr<Compressor> compressor_;
  std::string file_, groups_;
  std::size_t group_count_ = 0, row_count_ = 0;
};

}  // namespace edgelog::lake::parquet
