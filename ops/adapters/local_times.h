#pragma once
// What a clock on the wall means in a named zone. Any thread.
#include <cstdint>
#include <functional>
#include <string>

namespace edgelog::ops {

// The moment by the UTC offset before a change of the clocks, and by the one after it. Away from a change they are
// equal. In the hour that occurs twice `before_ms` is the earlier, and in the hour that is skipped it is the later.
struct LocalMoments {
  std::int64_t before_ms = 0, after_ms = 0;
};
using MomentsOfLocal = std::function<LocalMoments(std::int64_t local_ms)>;

// Returns an empty function unless `zone` is a known name such as "Europe/Amsterdam".
MomentsOfLocal moments_in_zone(const std::string& zone);

}  // namespace edgelog::ops
