#include "streams/core/replay.h"

#include <algorithm>

namespace edgelog::streams {

Replay::Replay(const std::vector<Checkpoint>& checkpoints, bool has_windows) : has_windows_(has_windows) {
  for (const Checkpoint& checkpoint : checkpoints) {
    until_.push_back(checkpoint.again);
    until_window_ = std::max(until_window_, checkpoint.again_open);
  }
}

void Replay::include(std::size_t input, std::int64_t offset) { until_[input] = std::max(until_[input], offset + 1); }

// Once all is repeated, a correction of an old window is news again.
void Replay::stamp(std::vector<Checkpoint>& checkpoints) {
  bool is_over = true;
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    Checkpoint& checkpoint = checkpoints[i];
    checkpoint.again = checkpoint.offset < until_[i] ? until_[i] : 0;
    // A task that has had no rows opens no window.
    const bool awaits_windows = checkpoint.open < until_window_ && checkpoint.done < until_window_;
    is_over = is_over && checkpoint.again == 0 && !awaits_windows && checkpoint.dirty.empty();
  }
  if (is_over) until_window_ = no_time;
  for (Checkpoint& checkpoint : checkpoints) checkpoint.again_open = until_window_;
}

}  // namespace edgelog::streams
