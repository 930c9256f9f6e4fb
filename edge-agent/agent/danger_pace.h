#pragma once
// When a site that holds a danger tries to connect, without waiting for its turn. An attempt that is refused costs the
// server nothing, so it is soon repeated. One that got as far as a handshake doubles the pause, whatever the site's
// detectors do meanwhile, so that many such sites cannot keep a server busy. Pure.
#include <algorithm>
#include <cstdint>

#include "common/base/backoff.h"
#include "common/base/prng.h"
#include "common/base/time.h"

namespace edgelog::agent {

class DangerPace {
 public:
  // How far an attempt had come when it ended.
  enum class Reached : std::uint8_t { nothing, handshake, lasting_session };

  explicit DangerPace(std::uint64_t seed) : chance_(seed) {}

  void ended(Instant now, Reached reached) {
    ended_at_ = now;
    reached_ = reached;
    percent_ = chance_.between(50, 100);
    if (reached == Reached::handshake) ++handshakes_;
    if (reached == Reached::lasting_session) handshakes_ = 0;
  }

  // `raised_at`: when the newest undelivered danger began. The result may have passed.
  Instant next_attempt(Instant raised_at) const {
    const Duration by_age =
        std::clamp(Duration{(ended_at_ - raised_at).value() / age_per_pause}, shortest, seconds(10));
    const Duration pause = reached_ == Reached::handshake ? backoff_pause(shortest, handshakes_, seconds(60)) : by_age;
    return ended_at_ + Duration{pause.value() / 100 * percent_};
  }

 private:
  static constexpr Duration shortest = seconds(1);
  // Attempts cost a metered link bytes, so after half an hour they become rarer.
  static constexpr std::int64_t age_per_pause = 1800;

  Prng chance_;
  Instant ended_at_{};
  Reached reached_ = Reached::nothing;
  std::int64_t percent_ = 0;
  std::int64_t handshakes_ = 0;  // since the last lasting session
};

}  // namespace edgelog::agent
