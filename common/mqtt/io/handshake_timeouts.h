#pragma once
// How long a client waits for each step of a new connection. The waits begin short, so that a dead server is left soon.
// They grow when every server has timed out, and with the round trip that the last handshake measured. Pure.
#include <algorithm>
#include <cstddef>

#include "common/base/time.h"

namespace edgelog::io {

class HandshakeTimeouts {
 public:
  // For a whole handshake, however steadily its bytes arrive.
  static constexpr Duration total = seconds(120);

  // The client tries this many servers in turn.
  void set_servers(std::size_t servers) { servers_ = std::max<std::size_t>(servers, 1); }
  void timed_out() { ++timeouts_; }
  void succeeded(Duration round_trip) {
    timeouts_ = 0;
    round_trip_ = std::min(round_trip, round_trip_max);
  }

  Duration round_trip() const { return round_trip_; }
  // For TCP's connection to one address.
  Duration dial() const { return grown(seconds(3), seconds(15)); }
  // For the next bytes of the server, from then until the subscriptions are confirmed.
  Duration silence() const { return grown(seconds(10), seconds(25)); }

 private:
  static constexpr Duration round_trip_max = seconds(15);

  Duration grown(Duration first, Duration most) const {
    const std::size_t rounds = std::min<std::size_t>(timeouts_ / servers_, 3);
    return Duration{std::min(first.value() << rounds, most.value()) + round_trip_.value() * 3 / 2};
  }

  std::size_t servers_ = 1, timeouts_ = 0;
  Duration round_trip_{0};
};

}  // namespace edgelog::io
