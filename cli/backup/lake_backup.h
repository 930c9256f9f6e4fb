#pragma once
// Brings the copy of a local lake up to date while its worker writes. The caller has the folder to itself.
#include <functional>

#include "cli/backup/lake_shelf.h"

namespace edgelog::backup {

struct LakeBackupOptions {
  Path copy;
  std::vector<std::string> recipients;
  std::function<Status(std::int64_t bytes)> make_room;  // Code::full: so many more do not fit.
  std::function<void(std::string_view doing, std::int64_t bytes, std::int64_t total)> progress;
};

struct SavedLake {
  std::int64_t tables = 0;
  std::int64_t files = 0, bytes = 0;        // The data files that were new.
  std::vector<std::string> refusals = {};   // One for each table whose copy stays as it was, with the remedy.
  std::vector<std::string> too_large = {};  // Likewise, for want of room.
};

// A table's copy changes in one step, unless only deleting erased rows first makes room for it. It never follows a
// table that is damaged, was rebuilt or removed, has gone back, or has given up rows in a repair: the copy may be all
// that is left of those rows.
Result<SavedLake> back_up_lake(const LocalLake& local, const LakeBackupOptions& options);

// The names of this machine's lakes that have no copy on another disk or in a bucket, as far as the user may see.
std::vector<std::string> lakes_without_copy(const Path& root);

}  // namespace edgelog::backup
