#pragma once
// What a clock on the wall means in a named zone. Any thread.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace edgelog::ops {

// The moment by the UTC offset before a change of the clocks, and by the one after it. Away from a change they are
// equal. In the hour that occurs twice `before_ms` is the earlier, and in the hour that is skipped it is the later.
struct LocalMoments {
  std::int64_t before_ms = 0, after_ms = 0;
};
using MomentsOfLocal = std::function<LocalMoments(std::int64_t local_ms)>;

// Returns an empty function unless `zone` is a known name such as "Europe/Amsterdam".
MomentsOfLocal moments_in_zone(const std::string& zone);

// Of +02:00, -0500, UTC+2 or GMT+02:00, which are ahead of UTC by so many minutes all year.
std::optional<std::int64_t> fixed_offset_minutes(std::string_view zone);
// For the zone of an import, which may also be such an offset.
MomentsOfLocal moments_in_zone_or_offset(const std::string& zone);

}  // namespace edgelog::ops
