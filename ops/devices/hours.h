#pragma once
// A part of every day by a building's own clock, such as the night from 22:00 to 06:00.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace edgelog::ops {

// Returns the minutes since midnight that a clock in one time zone shows at a moment.
using MinuteOfDay = std::function<int(std::int64_t ms)>;

struct Hours {
  int from_minute = 22 * 60, to_minute = 6 * 60;  // The first is included, and the second is not.

  // Takes "22:00-06:00". The two times must differ, so a whole day is "00:00-24:00".
  static std::optional<Hours> parse(std::string_view written);
  bool contains(int minute) const;
  // "between 22:00 and 06:00"
  std::string phrase() const;
};

}  // namespace edgelog::ops
