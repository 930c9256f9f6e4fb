#pragma once
// Holds somebody to a number of bytes a second. The bucket may go into debt, so a piece that is larger than the burst
// passes too, and what follows it waits for longer. It starts full.
#include <algorithm>
#include <cstdint>

#include "common/base/time.h"

namespace edgelog {

struct ByteRate {
  static constexpr std::int64_t per_second_max = std::int64_t{1} << 33;  // more would overflow the arithmetic
  std::int64_t per_second = 1;
  std::int64_t burst = 0;  // what may be saved up
};

class TokenBucket {
 public:
  explicit TokenBucket(ByteRate rate)
      : per_second_(std::clamp<std::int64_t>(rate.per_second, 1, ByteRate::per_second_max)),
        savings_max_(time_for(rate.burst)) {}

  void spend(Instant now, std::int64_t bytes) { paid_at_ = std::max(paid_at_, full_before(now)) + time_for(bytes); }
  // How long it takes until all that was spent is paid for.
  Duration debt(Instant now) const { return paid_at_ > now ? paid_at_ - now : Duration{0}; }
  // A full bucket is as good as a new one.
  bool full(Instant now) const { return paid_at_ <= full_before(now); }
  // From now on it saves up for at least this long, whatever its burst.
  void save_for(Duration time) { savings_max_ = std::max(savings_max_, time); }

 private:
  Instant full_before(Instant now) const { return Instant{now.value() - savings_max_.value()}; }
  Duration time_for(std::int64_t bytes) const {
    constexpr std::int64_t second = seconds(1).value(), seconds_max = 1'000'000'000;
    return nanoseconds(std::min(bytes / per_second_, seconds_max) * second +
                       bytes % per_second_ * second / per_second_);
  }

  std::int64_t per_second_;
  Duration savings_max_;
  Instant paid_at_{INT64_MIN};
};

}  // namespace edgelog
