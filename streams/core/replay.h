#pragma once
// Tells the results that a task computes a second time, after a recovery has lost them, from those that are new.
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "streams/core/checkpoint.h"

namespace edgelog::streams {

class Replay {
 public:
  Replay() = default;
  Replay(const std::vector<Checkpoint>& checkpoints, bool has_windows);

  // Without windows, results do not tell which record they come from. So the caller has to send those that it has, and
  // then call turn(), before it takes a record for which this is true.
  bool turns_at(std::size_t input, std::int64_t offset) const {
    return !has_windows_ && (offset < until_[input]) != takes_old_records_;
  }
  void turn() { takes_old_records_ = !takes_old_records_; }
  // This record is itself a result that was computed again.
  void include(std::size_t input, std::int64_t offset);

  // The import whose records a query without windows takes now; empty if they are live ones. The caller sends the
  // results that it has before it changes this.
  const std::string& import() const { return import_; }
  void set_import(std::string_view id) { import_ = id; }

  // `time` is the start of the result's window.
  bool repeats(Millis time) const {
    return has_windows_ ? time < until_window_ : takes_old_records_ || !import_.empty();
  }
  // Stores in the checkpoints of a commit what is left to repeat.
  void stamp(std::vector<Checkpoint>& checkpoints);

 private:
  bool has_windows_ = false, takes_old_records_ = false;
  std::vector<std::int64_t> until_;  // for each input
  Millis until_window_ = no_time;
  std::string import_;
};

}  // namespace edgelog::streams
