#pragma once
// How the log shares out a small disk, and when it gives space back. Pure.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/base/time.h"

namespace edgelog::agent {

inline constexpr std::int64_t reserve_bytes_max = 8 << 20;  // more than the WAL and a round take

// `usable`: the disk's free space, and what the agent's files take.
constexpr std::int64_t reserve_bytes_within(std::int64_t usable) {
  return std::clamp<std::int64_t>(usable / 16, 1 << 20, reserve_bytes_max);
}
constexpr std::int64_t wal_bytes_beside(std::int64_t reserve_bytes) { return reserve_bytes / 2; }

// `usable`: without the reserve. A transaction needs its size twice, in the WAL and in the database, so a part stays
// free. The least limit keeps a log without a backlog from dropping events when other files have filled the disk.
constexpr std::int64_t log_bytes_within(std::int64_t usable) {
  return std::max<std::int64_t>(usable - std::min<std::int64_t>(usable / 4, 64 << 20), 4 << 20);
}

// The log is rewritten once a backlog has left, and within a day of any commit, so that no delivered event stays
// readable in its files.
class ShrinkSchedule {
 public:
  void written() { written_ = true; }
  // Call it about once a second. `free_bytes`: what a rewrite would give back. True counts as done.
  bool is_due(Instant now, std::int64_t free_bytes) {
    if (!std::exchange(has_started_, true)) erase_at_ = now + erase_after_start;
    if (written_) erase_at_ = std::min(erase_at_, now + erase_after);
    written_ = false;
    // While the free pages change much, the backlog is still leaving, or a busy site is using them.
    if (free_bytes < worth_bytes ||
        std::max(free_bytes, free_before_) - std::min(free_bytes, free_before_) > calm_bytes)
      give_back_at_ = std::max(give_back_at_, now + calm_for);
    free_before_ = free_bytes;
    if (now < std::min(erase_at_, give_back_at_)) return false;
    erase_at_ = never;
    give_back_at_ = now + pause;
    return true;
  }

 private:
  static constexpr std::int64_t worth_bytes = 2 << 20, calm_bytes = 64 << 10;
  static constexpr Duration erase_after = seconds(23 * 3600), calm_for = seconds(3), pause = seconds(600);
  // A site that starts every night never runs for a day.
  static constexpr Duration erase_after_start = seconds(1800);

  bool written_ = false, has_started_ = false;
  std::int64_t free_before_ = 0;
  Instant erase_at_ = never, give_back_at_{};
};

}  // namespace edgelog::agent
