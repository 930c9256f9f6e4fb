#pragma once
// Finds the files of a pipeline's folder. A file that looks like a part is used or refused, because a misspelt name
// would otherwise count as a removal of all that the file has. Hidden files and editors' backups are skipped.
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops::applying {

// Paths within the folder, sorted.
struct Layout {
  std::vector<std::string> queries, connectors, rules;
};

// Code::invalid names the file and the remedy. `sites` is the file of --sites, or empty.
Result<Layout> read_layout(const std::string& root, const std::string& sites);
// The same check for tests/CASE.
Status check_case_layout(const std::string& directory);

}  // namespace edgelog::ops::applying
