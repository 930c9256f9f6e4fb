#pragma once
// When the agent asks for renewal. The server decides whether a certificate is due, since the site's clock may be
// wrong. Pure.
#include <algorithm>
#include <cstdint>

#include "common/base/backoff.h"
#include "common/base/prng.h"
#include "common/base/time.h"

namespace edgelog::agent {

class RenewalSchedule {
 public:
  explicit RenewalSchedule(std::uint64_t seed) : chance_(seed) {}

  // At the start, daily, and sooner without an uplink: the cause may be the certificate, or a server that has moved.
  bool is_due(Instant now, bool connected) {
    if (connected) {
      while_offline_ = never;
      answers_offline_ = 0;
    } else if (while_offline_ == never) {
      while_offline_ = now + spread(seconds(60));
    }
    return now >= std::min(regular_, while_offline_);
  }
  // Also after a refusal. `again`: the server's wish.
  void answered(Instant now, Duration again) {
    failures_ = 0;
    regular_ = now + spread(std::clamp(again, seconds(1), seconds(86'400)));
    if (while_offline_ == never) return;
    // The CA may be replaced just after this answer, before the uplink is back.
    while_offline_ = now + spread(backoff_pause(seconds(60), answers_offline_++, seconds(3600)));
  }
  void failed(Instant now) {
    const Duration pause = backoff_pause(seconds(2), failures_++, seconds(4096));
    regular_ = now + spread(pause);
    if (while_offline_ != never) while_offline_ = now + spread(std::min(pause, seconds(300)));
  }

 private:
  // So that a fleet does not ask at once.
  Duration spread(Duration most) { return Duration{chance_.between(most.value() / 2, most.value())}; }

  Prng chance_;
  Instant regular_{0}, while_offline_ = never;
  int failures_ = 0, answers_offline_ = 0;
};

}  // namespace edgelog::agent
