#pragma once
// Reads, writes and rewrites the data files of a topic's table. Nothing here commits.
#include <functional>

#include "connect/lake/iceberg/table.h"
#include "connect/lake/rows/eraser.h"
#include "connect/lake/tables/merge_plan.h"

namespace edgelog::lake {

// Long work calls it often, and ends with Code::closed when it returns false.
using GoingOn = std::function<bool()>;

// One file for each month. `columns` may have more than the table has yet.
Result<std::vector<DataFile>> upload_rows(Table& table, const Columns& columns, Rows rows, std::int64_t stored_ms,
                                          const GoingOn& going_on);

// Appends each row group to `rows` and calls `each`. Code::corrupt or Code::not_found if the file is of no use.
Status read_file(const Table& table, const DataFile& file, Rows& rows, const std::function<Status()>& each);

// Adds to `change` that one file with these `columns` replaces `files`, which are of one month. It lacks the rows that
// `eraser` removes, and there is none if no row is left. Memory holds the new file and a few row groups, so the order
// of rows is kept only within those.
Status rewrite(Table& table, const Columns& columns, const FileList& files, Eraser* eraser, const GoingOn& going_on,
               Change& change);

inline Error stopping() { return {Code::closed, "the worker is stopping"}; }

}  // namespace edgelog::lake
