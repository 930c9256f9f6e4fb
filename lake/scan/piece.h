#pragma once
// Opens a table's data file, and reads some columns of one of its row groups. Any thread.
#include <memory>
#include <set>

#include "lake/iceberg/folder.h"
#include "lake/parquet/reader.h"

namespace edgelog::lake {

struct OpenFile {
  DataFile described;
  parquet::Footer footer;
  std::string whole;  // Only of a small file.

  // All bytes of a range within the row groups.
  Result<std::string> get(const Folder& folder, bucket::Range range) const;
};

// One row group. It keeps its file open.
struct Piece {
  std::shared_ptr<const OpenFile> file;
  const parquet::Group* group = nullptr;

  std::size_t rows() const { return group->rows; }
  bool has_cells(std::size_t column) const { return group->chunk(column) != nullptr; }
};

// The end of the file, with all of its footer.
Result<std::string> read_tail(const Folder& folder, const DataFile& file);
// `tail` is that of read_tail(), or the whole file.
Result<OpenFile> open_file(const Folder& folder, const Columns& columns, const DataFile& file,
                           Result<std::string> tail);
// All its rows. They have an entry for each of `columns`, but cells only in the `wanted` ones.
Result<Rows> read_piece(const Folder& folder, const Columns& columns, const Piece& piece,
                        const std::set<std::size_t>& wanted);

// Code::corrupt, with the remedy.
Error unreadable(const Folder& folder, const DataFile& file, const std::string& cause);

}  // namespace edgelog::lake
