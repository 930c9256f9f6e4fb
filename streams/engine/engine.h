#pragma once
// Decides when windows close, what late records do, and what a commit has to store. It has no clock and no network:
// the tests and a task drive it alike. The invariants are in ../README.md. One thread.
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/engine/backlog.h"
#include "streams/engine/evaluator.h"
#include "streams/engine/late_sites.h"

namespace edgelog::streams {

// One device whose clock says 1970 must not cause a result for each empty window since then.
inline constexpr std::int64_t earlier_windows_max = 100'000;
// Judging a site alone takes a pass over the whole log, which a device with a wrong year must not cause all the time.
inline constexpr Millis outage_max = Millis{366} * 24 * 3'600'000;

class Engine {
 public:
  // Gives the time from which the log still has every record that a window needs.
  using CompleteFrom = std::function<Result<Millis>()>;
  struct Counts {
    std::uint64_t records = 0, late = 0;
  };

  // One checkpoint for each input partition. The caller reads each partition from its `from`.
  Engine(Evaluator& evaluator, const std::vector<Checkpoint>& checkpoints, const std::string& directory,
         CompleteFrom complete_from);

  // Before the first record. Once the pass is over, the caller commits and makes a new engine.
  void read_in_passes(Backlog& backlog);

  Status take(std::size_t input, const Event& event, Millis now);
  // Before the first take(): a record that the log has deleted, from the lake. They may come in any order.
  Status restore(std::size_t input, const Event& event, Millis now);
  // Nothing is left to take before `offset`.
  void reach(std::size_t input, std::int64_t offset);
  // Everything is taken that the partition had at `time`.
  void caught_up(std::size_t input, Millis time);
  // No further window closes until a record or caught_up() tells the partition's time again.
  void forget_time(std::size_t input) { inputs_[input].time = inputs_[input].caught_up = no_time; }
  // The queries that write this partition have come no further than `time`. end_of_time: no query writes it.
  void hold_at(std::size_t input, Millis time) { inputs_[input].held_at = time; }
  // With `early`, before the first record: a result that the task has written earlier.
  Status take_written(const Output& result);

  // Each computes one window into the outbox; false if none is due.
  Result<bool> close_next();
  Result<bool> correct_next();  // a closed window that has late records, and whose rows are still here
  Result<bool> preview_next();  // an open window, for `early`; after false, the next call starts another round

  // Records with these times were taken back, or are replayed. The closed windows that rest on them are corrected, and
  // their results are no news. Returns the windows that the records reach, also the open ones.
  Range recompute(Range times);
  // The same for the closed ones of these windows, which it returns.
  Range recompute_windows(Range windows);
  // Erased records have reached these windows. The next engine lets those that are open raise only the alarms that they
  // would also raise with the records. For that, it needs take_erased() in the place of each one's take().
  void spare_alarms(Range windows, Millis now);
  Status take_erased(std::size_t input, const Event& event, Millis now);
  // If so, the caller of recompute() has to commit at once, and make a new engine.
  bool has_rows_of(Range windows) const { return !windows.empty() && windows.to > kept_from_; }
  // The next engine reads the partition from this record on, for the sake of these windows.
  void read_again(std::size_t input, std::int64_t offset, Range windows);
  // The next round of early results is no news.
  void mute_previews() { has_new_rows_ |= are_previews_muted_ = query_.early > 0; }
  bool are_previews_muted() const { return are_previews_muted_; }
  // The dirty windows in the first range are of recompute(). The second also has those that are computed for the first
  // time. Each shrinks to the part that is in `all_dirty`.
  Range undo() const { return undo_; }
  Range redo() const { return hull_of(redo_, undo_); }
  void narrow_redo(const Ranges& all_dirty);
  void narrow_undo(const Ranges& all_dirty);

  // Dirty windows before this one need a Correction, which removes them from dirty() while it works.
  Millis kept_from() const { return kept_from_; }
  Ranges& dirty() { return dirty_; }
  // Takes back the windows of a Correction, with each input's Checkpoint::late_from at its beginning.
  void put_back(const Ranges& windows, const std::vector<std::int64_t>& late_from);

  // To be committed together with everything that has been in the outbox.
  Checkpoint checkpoint(std::size_t input) const;
  bool restoring() const;
  std::int64_t position(std::size_t input) const { return inputs_[input].position; }
  // How far the partition has been read. If queries write it, its records do not tell that.
  Millis time(std::size_t input) const { return inputs_[input].complete_until(); }
  Millis event_time() const;  // that all inputs have reached
  // False for each partition that should pause, because its rows would only wait for those of the others.
  std::vector<bool> wanted_inputs() const;

  Millis open() const { return open_; }
  // All results before this time have been in the outbox, except corrections.
  Millis done() const;
  // Earlier windows get no result; see Checkpoint::partial.
  Millis partial() const { return partial_; }
  // Not empty once the results are known to be wrong.
  const std::string& complaint() const { return complaint_; }
  const WindowStore& store() const { return store_; }
  Counts take_counts() { return std::exchange(counts_, {}); }

 private:
  // Windows before `until` may need the records from `offset` on.
  struct Need {
    std::int64_t offset = 0;
    Millis first_until = 0, until = 0;
  };
  struct Input {
    Checkpoint saved;  // `offset` and `from` stay as they were at the start
    std::int64_t position = 0;
    Millis time = no_time;  // of the newest record, or `caught_up` if that is later
    Millis caught_up = no_time, held_at = end_of_time;
    std::deque<Need> needs = {};  // of the open windows; offsets and times ascend

    // A query's results are not in time order: it takes its partitions in turns, or has a task for each.
    Millis complete_until() const { return held_at == end_of_time ? time : caught_up; }  // S10
  };
  // A record on its way into the windows of each source that reads it.
  struct Arrival {
    Input& input;
    const Event& event;
    bool fresh = false, started = false;  // it is read for the first time; it is not from before the query's start
    bool late = false;
    std::string fault = {};
  };
  void note_before_start(const Checkpoint& saved, const Event& event);
  void doubt_windows(Range windows, const Event& late, const char* why = "");
  Status take_row(Arrival& arrival, const StoredRow& row);
  Status take_row_once(Arrival& arrival, const StoredRow& row);
  Status keep_row(Arrival& arrival, const StoredRow& row, Millis pane, Range reached);
  Status take_late_row(Arrival& arrival, Range reached);
  void note_cause(Checkpoint& saved, const Event& event, Millis pane);
  Status start_earlier(Millis window, bool is_past);
  Result<Millis> mark_dirty(Range windows, std::string_view site, bool is_past);
  void begin_late_records();
  Status keep_with_erased(const StoredRow& row, Range reached, bool started);
  Status mute_spared_alarms(std::size_t first_result, Millis window, Millis known_until);
  Status limit_backlog();
  Millis lacks_rows_from() const;
  Status skip_deleted_windows(Millis first_unfinished);
  Status open_from(Millis window);
  Status keep_from(Millis window);
  Millis read_until() const;
  Status drop_oldest_closed();
  Status make_room();

  Evaluator& evaluator_;
  const Query& query_;
  const Windows& windows_;
  const bool looks_back_;
  CompleteFrom complete_from_;
  std::vector<Input> inputs_;
  WindowStore store_;
  std::optional<WindowStore> with_erased_;  // see spare_alarms()
  Millis erased_until_ = no_time;
  Millis open_ = no_time;       // the oldest open window
  Millis kept_from_ = no_time;  // the store has all that the windows from here on need
  Millis done_ = no_time;
  Millis next_preview_ = end_of_time, previewed_until_ = no_time;
  bool has_new_rows_ = false;  // since the last round of previews began
  bool past_deleted_ = false;
  Backlog* backlog_ = nullptr;
  LateSites late_sites_;        // of the dirty windows whose rows are still here
  Causes late_causes_;          // likewise
  Causes open_causes_;          // of the open windows, without regard to sites
  Millis news_pane_ = no_time;  // that was last added to them
  Ranges dirty_;
  Range redo_, undo_;
  bool are_previews_muted_ = false;
  Millis partial_ = no_time;
  Counts counts_;
  std::uint64_t before_start_ = 0;  // late records for the windows of an earlier name
  std::string complaint_;
};

// The oldest open window of a task. Its checkpoints disagree only after a change of `window`, `every` or `split`.
Millis oldest_open(const std::vector<Checkpoint>& checkpoints, const Windows& windows);

}  // namespace edgelog::streams
