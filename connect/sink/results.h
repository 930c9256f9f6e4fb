#pragma once
// The results of a query's windows, which later records correct or retract. docs/internals/formats.md, "Queries", has
// their format.
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connect/port/log.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

struct WindowResult {
  std::string query;
  std::int64_t window_ms = 0;
  std::uint32_t row = 0;       // among the rows of its key and window; row 0 replaces all earlier ones
  std::uint32_t replaces = 0;  // how many rows those were; queries before version 0.5 do not tell
  bool retracted = false;
  bool relayed = false;  // see common/text/relayed.h
};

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
