#pragma once
// Dates and times in the extended format of ISO 8601, on cctz's calendar.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"

namespace edgelog::text {

struct Date {
  std::int64_t year = 0, month = 0, day = 0;
};
bool exists(Date date);
std::int64_t days_of(Date date);  // since 1970-01-01
Date date_of(std::int64_t days);

// A time as it was written, so that a caller can refuse what it cannot keep.
struct IsoTime {
  Date date;
  bool has_time = false;
  std::int64_t hour = 0, minute = 0, second = 0;  // 24:00 and a leap second 60 are valid
  std::string_view fraction;                      // the digits after the point; a view of the parsed text
  std::optional<std::int64_t> offset_minutes;     // none: local time

  // Takes local time for UTC, and cuts the fraction to milliseconds.
  WallMillis wall() const;
};

// "2026-12-18", "2026-12-18 03:00", "2026-12-18T03:00:05.25Z"; the offset is "Z", "+02:00", "+0200" or "-03".
std::optional<IsoTime> parse_iso8601(std::string_view written);
// "2026-12-18T03:00:05.250Z"
std::string format_iso8601(WallMillis at);

}  // namespace edgelog::text
