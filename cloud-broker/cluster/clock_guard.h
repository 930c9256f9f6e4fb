#pragma once
// Which spans of time count towards the age of records (docs/internals/decisions/retention.md). Shard thread only.
//
// A single broker compares the wall clock with the monotonic one, and at a start with the last time that it knew. A
// jump ahead is followed, and recorded so that ages leave it out. A long stop looks the same and is treated the same. A
// large jump back is bridged for a while: it is mostly a machine that has booted and waits for NTP.
//
// The brokers of a cluster compare their clocks instead (clocks.h), and record only their stops. A span counts as soon
// as one of them counts it.
#include <optional>
#include <span>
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
  static constexpr Duration confirmed_stop_max = seconds(86'400);
  static constexpr std::size_t jumps_max = 256;  // the oldest is forgotten, and counts as time that has passed

  // Without a history, the first reading is believed.
  enum class Mode : std::uint8_t { single, cluster };
  explicit ClockGuard(const std::optional<ClockHistory>& history, Mode mode = Mode::single);

  // What the data directory tells once it is open. Call it after the first read(), and before anything is deleted.
  struct Found {
    bool restored = false;
    std::optional<WallMillis> newest_append;  // none: it is empty
  };
  void opened(const Found& found);
  // The kernel reports that the clock is synchronised. The first call makes the stop before this start count, with
  // the jumps since, if that is a day at most and was no restore.
  void synchronised();
  // Counts all time that another broker counts. `skipped` is in order. True if that changed anything.
  bool count_except(std::span<const ClockJump> skipped);

  // The time to work with. Call it with every reading of the clocks.
  WallMillis read(Instant now, WallMillis wall);

  const ClockHistory& history() const { return history_; }
  // What the latest read() has noticed, for operators; once.
  std::optional<std::string> take_news();

 private:
  WallMillis read_in_cluster(WallMillis wall);
  void skip(ClockJump span);
  bool keep_only(std::span<const ClockJump> skipped);
  void jump_ahead(WallMillis expected, WallMillis wall, bool starting);
  bool bridges(Instant now, WallMillis expected, WallMillis wall);
  bool undoes_last_jump(std::int64_t back_ms) const;
  void forget_jumps_after(WallMillis wall);

  ClockHistory history_;
  bool has_history_;
  Mode mode_;
  std::optional<ClockJump> stop_;  // from the last time that was known to the first reading that is not before it
  bool restored_ = false, confirmed_ = false;
  bool clock_unset_ = false;     // at the start of a cluster's broker
  bool awaits_cluster_ = false;  // it is empty, and will copy records whose time only the others can judge
  Instant believed_at_ = never;  // when the clock showed `believed_`
  WallMillis believed_;
  Instant bridging_since_ = never;
  std::optional<std::string> news_;
};

}  // namespace edgelog::broker::cluster
