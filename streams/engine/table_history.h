#pragma once
// The past of one lookup table. It notes each change of the table's copy, and turns that copy into what it was at the
// end of a window. A change counts for the windows that end after it and have not closed yet. One thread.
#include <map>
#include <string>
#include <vector>

#include "streams/core/row_versions.h"
#include "streams/sql/table.h"

namespace edgelog::streams {

class TableHistory {
 public:
  // Rows that begin with one of these. The empty one names the whole table.
  using Prefixes = std::vector<std::string>;

  TableHistory(const Query& query, Table& table) : query_(query), windows_(query.windows), table_(table) {}

  Table& table() { return table_; }
  RowVersions& rows() { return rows_; }
  // Its rows are JSON arrays of the columns that rows() has. No window is known at a time without one.
  RowVersions& columns() { return columns_; }

  // Before a record of the table's topic is applied.
  Status expect_change(std::string_view key, Millis timestamp);
  // The key's present row is that of an erased record. `entry` names the erasure.
  Status note_erased(std::string_view key, std::int64_t entry);
  // Removes all versions of the rows that were erased by this entry or a later one.
  void forget_erased(std::int64_t first_entry);
  // Notes what has changed since the last call, which has to follow each change before the next show(). `open` is the
  // oldest open window, or no_time if none has closed.
  Status follow(Millis open, Millis now);

  // The rows in `backdated` stay those of the present.
  Status show(Millis window, const Prefixes& backdated = {});
  // The windows for which some column that the SELECT reads was not recorded.
  Ranges unknown_windows() const;
  // From now on, these windows have had the present rows.
  Status backdate(Range windows, const Prefixes& backdated);
  // Drops what only earlier windows need, which then count as unknown.
  Status drop_before(Millis window);

 private:
  struct Touch {
    std::string key;
    Millis timestamp = 0;
  };
  // A key's rows that a later record has replaced before follow() saw them, as after an outage.
  struct Passed {
    Touch touch;
    RowVersions::Counts rows;
  };
  // Versions begin and end only where windows end, so a row that changes all the time has one for each window.
  Millis time_of(Millis window) const { return window == no_time ? no_time : windows_.end_of(window - 1); }
  Millis time_of_change(const std::string& row, Millis open, Millis now) const;
  Millis first_time_of(Millis change, Millis open) const;
  void follow_passed(Millis open, Millis now);
  Status follow_rows(std::optional<std::string_view> key, Millis open, Millis now);
  Status follow_table(Millis open, Millis now);
  Status move_to(Millis time);
  Status show_present() { return move_to(RowVersions::present); }

  const Query& query_;
  const Windows& windows_;
  Table& table_;
  RowVersions rows_, columns_;
  std::size_t loads_ = 0;
  std::map<std::string, Touch, std::less<>> touched_;  // by Table::prefix_of()
  std::vector<Passed> passed_;                         // oldest first
  std::multimap<std::int64_t, std::string> erased_;    // rows, by their entry
  Millis shown_ = RowVersions::present;
  Prefixes backdated_;  // in what is shown
};

}  // namespace edgelog::streams
