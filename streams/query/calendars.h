#pragma once
// The calendars of windows that follow a time zone's clock, weeks or months.
#include <memory>

#include "streams/core/windows.h"
#include "streams/query/zone.h"

namespace edgelog::streams {

inline constexpr Millis hour_ms = 3'600'000, day_ms = 24 * hour_ms, week_ms = 7 * day_ms;

// Panes start at each multiple of `every` on the local clock. Those of at most an hour keep their length when the
// clocks change; longer ones grow or shrink.
std::shared_ptr<const Calendar> clock_calendar(const Zone& zone, Millis every);
// The same, counted from a Monday.
std::shared_ptr<const Calendar> week_calendar(const Zone& zone, Millis every);
// Counted from January 1970, so three months are a quarter and twelve are a year.
std::shared_ptr<const Calendar> month_calendar(const Zone& zone, std::int64_t months);

}  // namespace edgelog::streams
