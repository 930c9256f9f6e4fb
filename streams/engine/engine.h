#pragma once
// Decides when windows close, what late records do, and what a commit has to store. It has no clock and no network:
// the tests and a task drive it alike. The invariants are in ../README.md. One thread.
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "streams/core/checkpoint.h"
#include "streams/engine/evaluator.h"

namespace edgelog::streams {

class Engine {
 public:
  // Gives the time from which the log still has every record.
  using CompleteFrom = std::function<Result<Millis>()>;
  struct Counts {
    std::uint64_t records = 0, late = 0;
  };

  // One checkpoint for each input partition. The caller reads each partition from its `from`.
  Engine(Evaluator& evaluator, const std::vector<Checkpoint>& checkpoints, const std::string& directory,
         CompleteFrom complete_from);

  Status take(std::size_t input, const Event& event, Millis now);
  // Nothing is left to take before `offset`.
  void reach(std::size_t input, std::int64_t offset);
  // Everything is taken that the partition had at `time`.
  void caught_up(std::size_t input, Millis time);

  // Each computes one window into the outbox; false if none is due.
  Result<bool> close_next();
  Result<bool> correct_next();  // a closed window that has late records, and whose rows are still here

  // Dirty windows before this one need a Correction, which removes them from dirty() while it works.
  Millis kept_from() const { return kept_from_; }
  Ranges& dirty() { return dirty_; }

  // To be committed together with everything that has been in the outbox.
  Checkpoint checkpoint(std::size_t input) const;
  bool restoring() const;
  std::int64_t position(std::size_t input) const { return inputs_[input].position; }
  Millis time(std::size_t input) const { return inputs_[input].time; }
  Millis event_time() const;  // that all inputs have reached
  const WindowStore& store() const { return store_; }
  Counts take_counts() { return std::exchange(counts_, {}); }

 private:
  struct Input {
    Checkpoint saved;  // `offset` and `from` stay as they were at the start
    std::int64_t position = 0;
    Millis time = no_time;
    std::map<Millis, std::int64_t> first_offsets = {};  // of the open panes
  };
  Result<Row> check(const Event& event, Millis now);
  Status take_into_window(Input& input, const Event& event, const Row& row);
  Result<bool> mark_dirty(Millis pane);
  Status skip_deleted_windows(Millis first_unfinished);
  void open_from(Millis window);
  void keep_from(Millis window);
  Status make_room();

  Evaluator& evaluator_;
  const Query& query_;
  const Windows windows_;
  CompleteFrom complete_from_;
  std::vector<Input> inputs_;
  WindowStore store_;
  Millis open_ = no_time;       // the oldest open window
  Millis kept_from_ = no_time;  // the store has all rows from here on
  bool past_deleted_ = false;
  Ranges dirty_;
  Counts counts_;
};

// The oldest open window of a task. Its checkpoints disagree only after a change of `window`, `every` or `split`.
Millis oldest_open(const std::vector<Checkpoint>& checkpoints, Windows windows);

}  // namespace edgelog::streams
