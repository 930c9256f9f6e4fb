#pragma once
// The results of another query are not in time order, so no window may close before their backlog is read to its end.
// If its rows do not fit, the task takes it in passes: each keeps the rows of the windows before a horizon, computes
// those, and starts again from its commit. This object outlives the passes. One thread.

#include <algorithm>
#include <utility>
#include "streams/core/windows.h"

namespace edgelog::streams {

class Backlog {
 public:
  void begin_pass() {
    left_out_from_ = end_of_time;
    newest_kept_ = no_time;
    is_over_ = false;
  }

  // Takes the first window that a row belongs to.
  bool keeps(Millis window) {
    const bool kept = window < horizon_ && !is_over_;
    if (kept)
      newest_kept_ = std::max(newest_kept_, window);
    else
      left_out_from_ = std::min(left_out_from_, window);
    return kept;
  }

  // The store is filling up, and `oldest` is its first open window with rows. One window cannot be divided.
  void halve(Millis oldest) {
    if (newest_kept_ <= oldest || is_over_) return;
    span_ = (newest_kept_ - oldest + 1) / 2;
    horizon_ = oldest + span_;
    is_over_ = was_halved_ = true;
  }

  // All windows before `window` are computed, or lack rows.
  void reach(Millis window) {
    if (left_out_from_ == end_of_time && window >= horizon_) horizon_ = end_of_time;
    if (window <= left_out_from_) return;
    if (!std::exchange(was_halved_, false)) span_ += span_ / 2;
    horizon_ = left_out_from_ + span_ > window ? end_of_time : left_out_from_ + span_;
    is_over_ = true;
  }

  // Windows from here on lack rows in this pass.
  Millis left_out_from() const { return left_out_from_; }
  // Nothing more may be computed in this pass.
  bool is_over() const { return is_over_; }

 private:
  Millis horizon_ = end_of_time, span_ = 0;
  Millis left_out_from_ = end_of_time, newest_kept_ = no_time;
  bool is_over_ = false, was_halved_ = false;
};

}  // namespace edgelog::streams
