#pragma once
// `edgelog test`: sends each case's samples through the mapping and the queries, and compares the rows.
#include <string>
#include <vector>

#include "cli/pipeline/folder.h"

namespace edgelog::ops::applying {

struct TestOutcome {
  std::string name;                   // of a case, or "fields" for the check of all cases together
  std::vector<std::string> failures;  // empty: it has passed
};

// With `updates`, it writes the expected rows instead of comparing them. Differing rows go to standard error.
Result<std::vector<TestOutcome>> run_tests(const Folder& folder, bool updates);

}  // namespace edgelog::ops::applying
