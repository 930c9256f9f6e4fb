#pragma once
// The results of queries, as records and as rows. docs/internals/formats.md, "Queries", has their format. A table with
// the column `edgelog_query` holds only the current rows of each query, key and window. One thread.
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lake/rows/event.h"
#include "lake/rows/rows.h"

namespace edgelog::lake {

// The rows of a window's results get these two fields, which the records lack.
inline constexpr std::string_view query_field = "edgelog_query", key_field = "key";

struct QueryResult {
  std::string_view query;
  std::optional<std::int64_t> window_ms = {};
  bool replaces = false;     // It is the first row of its key and window, or their retraction.
  bool retracted = false;    // This and the next are only for a window.
  bool preliminary = false;  // The window is still open, and the query will write the result again.
  bool relayed = false;      // See common/text/results.h.
};

// Returns nothing for a record that does not say that a query wrote it.
std::optional<QueryResult> result_in(const Event& event);
// The value of `key_field`. A key that is not UTF-8 is in base64.
std::string key_cell(std::string_view key);

bool holds_current_results(const Columns& columns);

// Reads what stored rows say of themselves as results.
class ResultColumns {
 public:
  explicit ResultColumns(const Columns& columns);

  bool has_query_header(const Rows& rows, std::size_t row) const;
  bool has_import_header(const Rows& rows, std::size_t row) const;
  bool has_refill_header(const Rows& rows, std::size_t row) const;
  // Whether a correction would replace the row.
  bool is_replaceable(const Rows& rows, std::size_t row) const { return rows.cell(query_, row).has_value(); }
  std::optional<std::int64_t> window_end_ms(const Rows& rows, std::size_t row) const;
  // The same for all rows of one query, key and window. Nothing unless the row is one that a correction would replace.
  std::optional<std::string> identity(const Rows& rows, std::size_t row) const;

 private:
  std::size_t headers_ = SIZE_MAX, query_ = SIZE_MAX, key_ = SIZE_MAX, window_end_ = SIZE_MAX;
  std::vector<std::size_t> window_starts_;  // One for each type that the field has had.
};

// The corrections and retractions that have been read since the last commit.
class Replacements {
 public:
  void note(const Event& event, const QueryResult& result);
  bool empty() const { return newest_.empty(); }
  std::size_t bytes() const { return identities_.bytes() + newest_.size() * sizeof(Origin) + windows_us_.size() * 48; }
  // Whether a file with this least and greatest event_time may have a replaced row.
  bool may_replace(std::pair<std::int64_t, std::int64_t> times_us) const;

  // Both return how many rows they removed. A stored row is older than every record that was read since, whatever its
  // offset: a restored log uses offsets again.
  std::size_t remove_from_stored(const Columns& columns, Rows& rows) const { return remove(columns, rows, true); }
  std::size_t remove_from_waiting(const Columns& columns, Rows& rows) const { return remove(columns, rows, false); }

 private:
  struct Origin {
    std::int32_t partition;
    std::int64_t offset;
  };
  std::size_t remove(const Columns& columns, Rows& rows, bool are_stored) const;

  Dictionary identities_;
  std::vector<Origin> newest_;  // By the index in identities_.
  std::set<std::int64_t> windows_us_;
};

}  // namespace edgelog::lake
