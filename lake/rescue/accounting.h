#pragma once
// Proves what has become of the rows of files that a copy has and its source no longer has. It compares rows, so it
// needs no history of the source, and notices one that was restored, repaired or rebuilt.
#include <vector>

#include "lake/tables/data_files.h"

namespace edgelog::lake {

// The files of one version of a table.
struct TableFiles {
  Folder folder;
  Metadata metadata;
  Contents contents;
};

// Nothing if there is no such table.
Result<std::optional<TableFiles>> load_table_files(const Folder& folder);

// Rows that the copy has and the source lacks.
struct Removals {
  std::int64_t erased = 0, expired = 0, replaced = 0, unexplained = 0;
};

// A file of the copy that cannot be read counts for nothing, since deleting it loses nothing.
Result<Removals> account_for_rows(const TableFiles& copy, const TableFiles& source,
                                  const std::vector<Request>& requests, Duration retention);

inline bool is_damage(const Error& error) { return error.code == Code::corrupt || error.code == Code::not_found; }

}  // namespace edgelog::lake
