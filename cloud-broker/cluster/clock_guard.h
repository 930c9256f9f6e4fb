#pragma once
// The time of day of a broker that has no peers to compare clocks with (decision 0051). It compares the wall clock with
// the monotonic one, and at a start with the last time that it knew. Shard thread only.
//
// A jump ahead is followed, and recorded so that ages leave it out. A long downtime looks the same and is treated the
// same. A large jump back is bridged for a while: it is mostly a machine that has booted and waits for NTP.
#include <optional>
#include <string>

#include "common/base/clock_jumps.h"
#include "common/base/time.h"

namespace edgelog::broker::cluster {

// What outlives the process.
struct ClockHistory {
  WallMillis last;
  ClockJumps jumps;
};

class ClockGuard {
 public:
  static constexpr Duration jump_min = seconds(60);      // while the broker runs
  static constexpr Duration large_jump = seconds(3600);  // at a start, and backward
  static constexpr Duration bridge_max = seconds(3600);
  static constexpr std::size_t jumps_max = 256;  // the oldest is forgotten, and counts as time that has passed

  // Without a history, the first reading is believed.
  explicit ClockGuard(const std::optional<ClockHistory>& history);

  // The time to work with. Call it with every reading of the clocks.
  WallMillis read(Instant now, WallMillis wall);

  const ClockHistory& history() const { return history_; }
  // What the latest read() has noticed, for operators; once.
  std::optional<std::string> take_news();

 private:
  void jump_ahead(WallMillis expected, WallMillis wall, bool starting);
  bool bridges(Instant now, WallMillis expected, WallMillis wall);
  bool undoes_last_jump(std::int64_t back_ms) const;
  void forget_jumps_after(WallMillis wall);

  ClockHistory history_;
  bool has_history_;
  Instant believed_at_ = never;  // when the clock showed `believed_`
  WallMillis believed_;
  Instant bridging_since_ = never;
  std::optional<std::string> news_;
};

}  // namespace edgelog::broker::cluster
