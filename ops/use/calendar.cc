#include "ops/use/calendar.h"

#include <fmt/core.h>

#include "ops/adapters/zones.h"

namespace edgelog::ops::use {
namespace {

constexpr std::int64_t hour_ms = 3'600'000, day_ms = 24 * hour_ms;

// On a clock that never changes.
meter::Span local_span(Unit unit, text::Date date, std::int64_t hour) {
  const std::int64_t next_month_ms = days_of(month_after(date, 1)) * day_ms;
  if (!exists(date)) return {next_month_ms, next_month_ms};
  const std::int64_t from_ms = days_of(date) * day_ms + hour * hour_ms;
  if (unit == Unit::month) return {from_ms, next_month_ms};
  return {from_ms, from_ms + (unit == Unit::day ? day_ms : hour_ms)};
}

std::string label_of(Unit unit, text::Date date, std::int64_t hour) {
  if (unit == Unit::hour) return fmt::format("{} {:02}:00", date_text(date), hour);
  return date_text(date).substr(0, unit == Unit::day ? 10 : 7);
}

}  // namespace

Result<Calendar> calendar_of(Unit unit, text::Date first, text::Date last, const MomentsOfLocal& zone) {
  if (days_of(last) < days_of(first)) return Error{Code::invalid, "The last day is before the first."};
  if (unit == Unit::month) first.day = 1;
  const auto in_zone = [&zone](meter::Span local) {
    return meter::Span{zone(local.from_ms).before_ms, zone(local.to_ms).before_ms};
  };
  Calendar calendar;
  for (std::int64_t local_ms = days_of(first) * day_ms; local_ms / day_ms <= days_of(last);) {
    if (calendar.spans.size() == Calendar::bars_max)
      return Error{Code::invalid, fmt::format("That would be more than {} bars. Choose fewer days, or longer bars.",
                                              Calendar::bars_max)};
    const text::Date date = text::date_of(local_ms / day_ms);
    const std::int64_t hour = local_ms % day_ms / hour_ms;
    const meter::Span local = local_span(unit, date, hour);
    calendar.labels.push_back(label_of(unit, date, hour));
    calendar.spans.push_back(in_zone(local));
    calendar.year_before.push_back(in_zone(local_span(unit, {date.year - 1, date.month, date.day}, hour)));
    local_ms = local.to_ms;
  }
  return calendar;
}

text::Date month_after(text::Date date, std::int64_t months) {
  const std::int64_t count = date.year * 12 + date.month - 1 + months;
  return {count / 12, count % 12 + 1, 1};
}

text::Date date_in_zone(std::int64_t ms, const std::string& zone) {
  if (const auto minutes = fixed_offset_minutes(zone)) return date_in_zone(ms + *minutes * 60'000, "UTC");
  return parse_date(times_in_zone(zone, "%Y-%m-%d")(ms)).value_or(text::Date{1972, 1, 1});
}

std::optional<text::Date> parse_date(std::string_view written) {
  const auto time = text::parse_iso8601(written);
  if (!time || written.size() != 10 || written < "1972") return std::nullopt;
  return text::date_of(time->wall().value() / day_ms);
}

std::string date_text(text::Date date) { return fmt::format("{:04}-{:02}-{:02}", date.year, date.month, date.day); }

}  // namespace edgelog::ops::use
