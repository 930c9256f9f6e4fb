#pragma once
// The results of a query's windows, which later records correct or retract. docs/internals/formats.md, "Queries", has
// their format.
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/text/results.h"
#include "connect/port/log.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

using WindowResult = text::WindowResult<std::string>;

// Returns nothing for any other record.
std::optional<WindowResult> window_result_of(const LogReader& reader, const Record& record);
// Such a record has none of its query's columns, so it is no row of a table that cannot apply it.
bool is_relayed_retraction(const LogReader& reader, const Record& record);

// What a batch of records does to a table: first `replaced` is deleted, then `records` are written.
struct Revision {
  std::vector<const Record*> records;
  std::vector<Replaced> replaced = {};
  bool has_results = false;
};

// For a table with the current rows of each query, key and window.
Revision revise_windows(const LogReader& reader, std::span<const Record* const> records);
// For a table with one row for each key, which is that of its newest window.
Revision revise_latest(const LogReader& reader, std::span<const Record* const> records);

}  // namespace edgelog::connect
