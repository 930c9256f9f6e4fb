#pragma once
// Finds out what is left of a topic's table, whatever is missing. It changes nothing.
#include <map>
#include <string>
#include <vector>

#include "lake/tables/data_files.h"

namespace edgelog::lake {

struct Inventory {
  // The newest version that can be read. Without one, it is made from the files, and has no positions.
  Metadata metadata;
  bool has_version = false;
  std::int64_t highest_version = 0;  // Also of those that cannot be read.
  bool lost_metadata = false;  // A version, manifest list or manifest is of no use, so files may be unaccounted for.
  std::vector<DataFile> intact, lost;  // Of those that the version names.
  std::vector<DataFile> strays;        // Readable files of this table that it does not name. The newest is first.

  bool is_whole() const { return !lost_metadata && lost.empty(); }
};

// Whether each data file could be decoded, by its name and size. Files never change, so a second look reads only new
// ones.
using CheckedFiles = std::map<std::pair<std::string, std::int64_t>, bool>;

// Code::not_found if the folder has neither a version nor a readable data file. `going_on` is called for each file.
Result<Inventory> take_inventory(const Folder& folder, CheckedFiles& checked, const GoingOn& going_on);

}  // namespace edgelog::lake
