#pragma once
// Reads sites.csv as spreadsheets save it: the columns `agent` and `bundle`, and any others, which are labels.
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/fleet/records.h"

namespace edgelog::ops::cli {

struct SiteRow {
  std::string place;          // FILE:LINE
  std::string agent, bundle;  // without a bundle the site gets only labels
  fleet::Labels labels;       // by column name in lower case, `bundle` too; an empty cell is no label
};

// Code::invalid names file, line and cause.
Result<std::vector<SiteRow>> read_site_table(const std::string& path);

// What a file of the operator holds. Code::invalid: it cannot be read.
Result<std::string> read_given_file(const std::string& path);

}  // namespace edgelog::ops::cli
