#pragma once
// Repeats one request to a store while it fails for a passing reason.
#include <unistd.h>

#include "common/base/backoff.h"
#include "common/bucket/bucket.h"
#include "common/io/loop.h"

namespace edgelog::bucket {

// `attempt` returns an Answer. The pauses add up to three seconds, which outlasts R2's limit of one write a second.
template <class Attempt>
auto repeated(const Limits& limits, Attempt attempt) {
  constexpr int attempts_max = 6;
  const Instant give_up = io::boottime_now() + seconds(10);
  for (int failures = 0;; ++failures) {
    auto answer = attempt();
    const bool may_pass = answer.failed_with(Kind::transient) || answer.failed_with(Kind::unknown_outcome);
    if (!may_pass || failures + 1 == attempts_max || io::boottime_now() > give_up) return answer;
    const Instant again = io::boottime_now() + backoff_pause(milliseconds(100), failures, seconds(2));
    while (io::boottime_now() < again) {
      if (limits.stop && *limits.stop) return answer;
      ::usleep(20'000);  // allow: sleep, because every call of a bucket blocks
    }
  }
}

}  // namespace edgelog::bucket
