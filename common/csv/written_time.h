#pragma once
// Dates and times as people and spreadsheets write them: 2026-12-18T03:00:05Z, 18.12.26 3:00, 12/18/2026 3:00 PM,
// 1 Mar 2024. One cell cannot tell whether 03/04/2026 is in March or in April, so the caller decides that for a column.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/text/iso8601.h"

namespace edgelog::csv {

struct WrittenDate {
  text::Date date;            // Read as if the day came before the month. It may not exist.
  bool either_order = false;  // Day and month are numbers before the year, and could be meant the other way round.
  bool short_year = false;
  bool dots = false;  // No country writes month.day.year.

  text::Date month_first() const { return {date.year, date.day, date.month}; }
};

struct WrittenClock {
  std::int64_t hour = 0, minute = 0;  // The hour counts to 24, which is the end of a day.
  std::optional<std::int64_t> second = {};
  std::string fraction = {};                        // The digits after the second's point.
  std::optional<std::int64_t> offset_minutes = {};  // From UTC; local time has none.
};

// A cell has a date, a time of day, or both.
struct WrittenTime {
  std::optional<WrittenDate> date;
  std::optional<WrittenClock> clock;
};

// Returns nothing if the trimmed cell is anything else.
std::optional<WrittenTime> read_written_time(std::string_view cell);

}  // namespace edgelog::csv
