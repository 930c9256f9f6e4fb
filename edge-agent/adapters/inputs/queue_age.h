#pragma once
// Judges whether a subscriber's messages may have waited at the server for so long that the time of their receipt
// misleads. MQTT neither dates a message nor marks the end of a queue. Pure.
#include <algorithm>
#include <cstddef>
#include <utility>

#include "common/base/time.h"

namespace edgelog::agent {

class QueueAge {
 public:
  // An ordinary restart must mark nothing.
  static constexpr Duration tolerated = seconds(60);

  // The server has queued from `from` until `now`, because the input was away or held up.
  void waited(Instant from, Instant now) {
    since_ = std::min(since_, from);
    reads_since_ = now;
  }
  void received() { ++received_; }
  // Call it once the subscriptions are answered, and then each second. A server with a queue keeps its window full, and
  // none has a smaller one than ten. A site that is always so busy gets a fixed time.
  void review(Instant now, std::size_t unacknowledged) {
    constexpr std::size_t window_min = 10;
    constexpr Duration reading_max = seconds(60);
    if (std::max(std::exchange(received_, 0), unacknowledged) < window_min || now >= reads_since_ + reading_max)
      emptied();
  }
  void emptied() { since_ = never; }

  Duration age(Instant now) const { return since_ == never ? Duration{0} : now - since_; }
  bool has_queue() const { return since_ != never; }
  bool is_old() const { return age(reads_since_) >= tolerated; }

 private:
  Instant since_ = never, reads_since_{};
  std::size_t received_ = 0;  // since the last review
};

}  // namespace edgelog::agent
