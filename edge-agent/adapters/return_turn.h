#pragma once
// When an agent that was cut off begins to send. The sites of a region come back together, and the longer they were
// away, the more each has to send: so each waits for a turn at random within what the gateway says, and within a
// hundredth of the time it was away. Nothing is sent before a list of topics came, so the list is held until then.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/base/prng.h"
#include "common/base/time.h"

namespace edgelog::agent {

class ReturnTurn {
 public:
  explicit ReturnTurn(std::uint64_t seed) : chance_(seed) {}

  void lost(Instant now) { lost_at_ = now; }
  void connected(Instant now) {
    away_ = now - lost_at_;
    returns_ = true;
  }
  // The first list since connected() has not come.
  bool returns() const { return returns_; }
  // A list came: how long it is held. `spread` counts for the first one.
  Duration hold(Instant now, Duration spread) {
    if (std::exchange(returns_, false)) {
      const Duration most = std::min(spread, Duration{away_.value() / 100});
      turn_ = most < milliseconds(1) ? now : now + Duration{chance_.between(0, most.value())};
    }
    return std::max(turn_ - now, Duration{0});
  }
  // Ends the present wait.
  void skip() { turn_ = {}; }

 private:
  Instant lost_at_{}, turn_{};
  Duration away_{0};
  bool returns_ = false;
  Prng chance_;
};

}  // namespace edgelog::agent
