#pragma once
// Why a logbook may lack lines. A download leaves the page that says so, so it carries these as rows.
#include "ops/model/coverage.h"

namespace edgelog::ops {

struct LogbookCaveat {
  std::int64_t from_ms = unknown;
  std::string sentence;
};

// One for each time in which the site lost events or could not hear, and for what it has yet to deliver.
std::vector<LogbookCaveat> caveats_of(const Coverage& coverage);

}  // namespace edgelog::ops
