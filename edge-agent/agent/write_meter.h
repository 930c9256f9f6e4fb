#pragma once
// How many bytes the agent writes to its disk in a day, from the last 24 hours or the time since its start. Pure.
#include <cstdint>
#include <deque>

#include "common/base/time.h"

namespace edgelog::agent {

class WriteMeter {
 public:
  // `total`: all that the process has written. About once a second.
  void observe(Instant now, std::int64_t total);
  // 0 in the first minute.
  std::int64_t bytes_per_day() const { return bytes_per_day_; }
  // The same for the site's report, where each change costs a message: it begins later, and follows only large changes.
  std::int64_t steady_bytes_per_day() const { return steady_; }

 private:
  struct Sample {
    Instant at;
    std::int64_t total;
  };
  std::deque<Sample> hours_;
  std::int64_t bytes_per_day_ = 0, steady_ = 0;
  Instant steady_until_{};
};

}  // namespace edgelog::agent
