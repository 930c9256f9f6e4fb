#pragma once
// The rows of some windows, and fingerprints of the results that were written for them. A task has one store for its
// live windows, and one for each correction from the log. One thread.
#include <set>
#include <string>
#include <vector>

#include "streams/engine/sessions.h"
#include "streams/engine/view.h"
#include "streams/engine/written_results.h"

namespace edgelog::streams {

class WindowStore {
 public:
  WindowStore(const Query& query, const std::string& directory);

  // A row from before the query's start is only seen by the margins of later windows, so it makes no window run.
  Status add(Millis pane, const StoredRow& row, bool started);
  // Gives the rows that the window sees. While nothing is added, they come in the same order each time. No row's
  // until_ms is later than `known_until`.
  Status read(Millis window, Millis known_until, const TakeRow& take, const FindReplacements& find = {});
  WrittenResults& written() { return written_; }

  // From `window` on, windows run although they have no rows. end_of_time: none does.
  void run_empty_from(Millis window) { empty_from_ = window; }
  Millis empty_from() const { return empty_from_; }
  // The first window that has rows, or that is to run, from the window `from` on; end_of_time if there is none.
  Millis next_with_rows(Millis from) const;
  Millis next_to_run(Millis from) const;

  // Keeps what `window` and later ones need.
  Status drop_before(Millis window);
  bool crowded() const;
  // Moves rows to scratch files if the store is crowded.
  Status relieve();
  // Whether so many rows wait that it is time to stop reading ahead.
  bool piling_up() const;
  // Whether the rows take half of `memory`, of `scratch`, or of the room on the disk.
  bool half_full() const;
  // Whether the rows in memory alone make the store half full, because the scratch files have so little room.
  bool half_full_in_memory() const { return resident_bytes() > room_bytes() / 2; }

  std::size_t rows() const;
  std::uint64_t steps_in_doubt() const;  // of the counters, in all reads so far
  std::size_t scratch_bytes() const { return scratch_.bytes(); }

 private:
  std::size_t resident_bytes() const;  // without sessions
  std::size_t overhead_bytes() const;  // that stay in memory when the rows are in scratch files
  std::size_t room_bytes() const;

  const Query& query_;
  Scratch scratch_;
  std::vector<View> views_;  // one for each source; with sessions, those of `from` stay empty
  Sessions sessions_;
  WrittenResults written_;
  std::set<Millis> panes_;      // that have rows
  Millis last_pane_ = no_time;  // that a row was added to
  Millis first_window_ = no_time, empty_from_ = end_of_time;
};

}  // namespace edgelog::streams
