#pragma once
// A table without partitions whose rows are always replaced as a whole.
#include <functional>
#include <string>

#include "lake/iceberg/table.h"

namespace edgelog::lake {

enum class History : bool { kept, ended };

// Creates the table if it is missing, and expires its old versions. `columns` begin with those that it has.
// Code::exists if another writer came between; calling again is always safe. Any thread may call it.
Status replace_rows(bucket::Bucket& bucket, const std::string& prefix, const Columns& columns, const Rows& rows,
                    History history, WallMillis now, const bucket::Limits& limits = {});
// The same with rows that depend on those that the table has. `make` gets the table after it was claimed.
Status update_rows(Folder folder, const Columns& columns, const std::function<Result<Rows>(const Table&)>& make,
                   History history, WallMillis now);

}  // namespace edgelog::lake
