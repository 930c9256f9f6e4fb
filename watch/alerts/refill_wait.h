#pragma once
// After a restore, sites send their last days again. An alarm in such a refill waits for its end, which may follow at
// once, and those that have ended wait for each other, so that they share one message. One thread; nothing is stored.
#include "watch/alerts/journal.h"

namespace edgelog::ops::watch {

class RefillWait {
 public:
  // An open alarm waits for a pause in its own site's partition, and an ended one for a pause in all refills.
  static constexpr std::int64_t open_pause_ms = 3000, open_wait_ms_max = 30'000;
  static constexpr std::int64_t ended_pause_ms = 30'000, ended_wait_ms_max = 600'000;
  // Under this name the journal keeps the time of the last refill, by which a rolled-back disk shows.
  static constexpr const char* memo = "refill/time";

  struct Stream {
    std::int64_t sender, place;
    auto operator<=>(const Stream&) const = default;
  };
  void note_event(Stream stream, Now now);
  // Call it once in each turn, before holds().
  void pass(Now now);
  bool holds(const Notice& alarm, Now now) const;

 private:
  std::map<Stream, std::int64_t> heard_ms_;  // of those that are refilling; all times are steady
  std::optional<std::int64_t> began_ms_;     // of the present wait of ended alarms
  std::int64_t last_ms_ = 0;
};

}  // namespace edgelog::ops::watch
