#pragma once
// How many unacknowledged messages an MQTT server sends before it waits for an acknowledgement. No server says so, and
// some are set to one. So it is taken from what happens: where nothing came for a while, an acknowledgement is followed
// by messages at once. One that is guessed too small is noticed by the next message that comes without one.
#include <cstddef>
#include <limits>

#include "common/base/time.h"

namespace edgelog::agent {

class WindowGuess {
 public:
  // A message came while `unacknowledged` others were.
  void received(Instant now, std::size_t unacknowledged) {
    if (unacknowledged >= size_) size_ = unknown;
    if (waited_with_ > 0 && now - acknowledged_at_ <= at_once) size_ = waited_with_;
    waited_with_ = 0;
    received_at_ = now;
  }
  // So many were acknowledged together, and none is left.
  void acknowledged_all(Instant now, std::size_t messages) {
    waited_with_ = now - received_at_ >= for_a_while ? messages : 0;
    acknowledged_at_ = now;
  }
  // Nothing more will come before an acknowledgement.
  bool is_full(std::size_t unacknowledged) const { return unacknowledged >= size_; }

 private:
  static constexpr std::size_t unknown = std::numeric_limits<std::size_t>::max();
  static constexpr Duration at_once = milliseconds(5), for_a_while = milliseconds(20);
  std::size_t size_ = unknown, waited_with_ = 0;
  Instant received_at_{}, acknowledged_at_{};
};

}  // namespace edgelog::agent
