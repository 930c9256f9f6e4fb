#pragma once
// Reads, writes and rewrites the data files of a topic's table. Nothing here commits.
#include <functional>

#include "erase/match/eraser.h"
#include "lake/iceberg/table.h"
#include "lake/tables/merge_plan.h"

namespace edgelog::lake {

// Long work calls it often, and ends with Code::closed when it returns false.
using GoingOn = std::function<bool()>;
// Removes some of the rows. An empty one keeps all.
using RowFilter = std::function<void(Rows&)>;

// One file for each month. `columns` may have more than the table has yet.
Result<std::vector<DataFile>> upload_rows(Table& table, const Columns& columns, Rows rows, std::int64_t stored_ms,
                                          const GoingOn& going_on);

// Appends each row group to `rows` and calls `each`. Code::corrupt or Code::not_found if the file is of no use.
// A file that no manifest describes has 0 as its `rows`.
Status read_file(const Folder& folder, const Columns& columns, const DataFile& file, Rows& rows,
                 const std::function<Status()>& each);
// Calls `visit` with one row group at a time.
Status visit_file(const Folder& folder, const Columns& columns, const DataFile& file,
                  const std::function<Status(Rows&)>& visit);
// Decodes all of a file that the caller has fetched.
Status verify_file(const Folder& folder, const Columns& columns, const DataFile& file, const std::string& bytes);
// The columns that the file's own footer names.
Result<Columns> read_own_columns(const Folder& folder, const DataFile& file);
// Tells the row of one record from all others, also where a restored or recreated topic repeats offsets.
std::uint64_t row_identity(const Rows& rows, std::size_t row);

// Adds to `change` that one file with these `columns` replaces `files`, which are of one month. It lacks the rows that
// `filter` removes, and there is none if no row is left. Memory holds the new file and a few row groups, so the order
// of rows is kept only within those. A table that records its senders is clustered by device (clustering.h).
Status rewrite(Table& table, const Columns& columns, const FileList& files, const RowFilter& filter,
               const GoingOn& going_on, Change& change);

inline Error stopping() { return {Code::closed, "the worker is stopping"}; }

}  // namespace edgelog::lake
