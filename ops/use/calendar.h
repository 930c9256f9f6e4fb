#pragma once
// The hours, days and months of a zone. An hour that occurs twice is one long span, and one that is skipped is empty.
#include "common/base/result.h"
#include "common/meter/bars.h"
#include "common/text/iso8601.h"
#include "ops/adapters/local_times.h"

namespace edgelog::ops::use {

enum class Unit : std::uint8_t { hour, day, month };

struct Calendar {
  static constexpr std::size_t bars_max = 800;

  std::vector<std::string> labels;  // 2026-01, 2026-01-31 or 2026-01-31 08:00
  std::vector<meter::Span> spans;
  std::vector<meter::Span> year_before;  // the same dates; those of 29 February are empty
};

// Both days are included, and months are whole. Code::invalid: there would be no bars, or too many.
Result<Calendar> calendar_of(Unit unit, text::Date first, text::Date last, const MomentsOfLocal& zone);

// The first day of the month that comes so many months after that of `date`.
text::Date month_after(text::Date date, std::int64_t months);
// `zone` is a known name or an offset.
text::Date date_in_zone(std::int64_t ms, const std::string& zone);
// Of 2026-01-31, from 1972 on.
std::optional<text::Date> parse_date(std::string_view written);
std::string date_text(text::Date date);

}  // namespace edgelog::ops::use
