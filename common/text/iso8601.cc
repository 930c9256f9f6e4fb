#include "common/text/iso8601.h"

#include <cctz/civil_time.h>
#include <fmt/format.h>

namespace edgelog::text {
namespace {

bool take_digits(std::string_view& rest, std::size_t count, std::int64_t& value) {
  if (rest.size() < count) return false;
  value = 0;
  for (const char digit : rest.substr(0, count)) {
    if (digit < '0' || digit > '9') return false;
    value = value * 10 + (digit - '0');
  }
  rest.remove_prefix(count);
  return true;
}

bool take_one_of(std::string_view& rest, std::string_view choices) {
  if (rest.empty() || choices.find(rest.front()) == std::string_view::npos) return false;
  rest.remove_prefix(1);
  return true;
}

bool take_date(std::string_view& rest, Date& date) {
  return take_digits(rest, 4, date.year) && take_one_of(rest, "-") && take_digits(rest, 2, date.month) &&
         take_one_of(rest, "-") && take_digits(rest, 2, date.day) && exists(date);
}

bool take_time(std::string_view& rest, IsoTime& at) {
  if (!take_digits(rest, 2, at.hour) || !take_one_of(rest, ":") || !take_digits(rest, 2, at.minute)) return false;
  if (take_one_of(rest, ":") && !take_digits(rest, 2, at.second)) return false;
  if (take_one_of(rest, ".,")) {
    at.fraction = rest.substr(0, rest.find_first_not_of("0123456789"));
    rest.remove_prefix(at.fraction.size());
  }
  const bool end_of_day = at.hour == 24 && at.minute == 0 && at.second == 0;
  return end_of_day || (at.hour <= 23 && at.minute <= 59 && at.second <= 60);
}

std::optional<std::int64_t> parse_offset(std::string_view rest) {
  if (rest == "Z" || rest == "z") return 0;
  const std::int64_t sign = rest.starts_with('-') ? -1 : 1;
  std::int64_t hours = 0, minutes = 0;
  if (!take_one_of(rest, "+-") || !take_digits(rest, 2, hours)) return std::nullopt;
  take_one_of(rest, ":");
  take_digits(rest, 2, minutes);
  if (!rest.empty() || hours > 23 || minutes > 59) return std::nullopt;
  return sign * (hours * 60 + minutes);
}

}  // namespace

bool exists(Date date) {
  const cctz::civil_day normalised(date.year, date.month, date.day);
  return normalised.month() == date.month && normalised.day() == date.day;
}

std::int64_t days_of(Date date) { return cctz::civil_day(date.year, date.month, date.day) - cctz::civil_day(); }

Date date_of(std::int64_t days) {
  const cctz::civil_day date = cctz::civil_day() + days;
  return {date.year(), date.month(), date.day()};
}

WallMillis IsoTime::wall() const {
  std::int64_t value = ((days_of(date) * 24 + hour) * 60 + minute - offset_minutes.value_or(0)) * 60 + second;
  for (std::size_t i = 0; i < 3; ++i) value = value * 10 + (i < fraction.size() ? fraction[i] - '0' : 0);
  return WallMillis{value};
}

std::optional<IsoTime> parse_iso8601(std::string_view written) {
  IsoTime at;
  if (!take_date(written, at.date)) return std::nullopt;
  if (written.empty()) return at;
  at.has_time = true;
  if (!take_one_of(written, "Tt ") || !take_time(written, at)) return std::nullopt;
  if (written.empty()) return at;
  at.offset_minutes = parse_offset(written);
  return at.offset_minutes ? std::optional(at) : std::nullopt;
}

std::string format_iso8601(WallMillis at) {
  const std::int64_t ms = at.value() % 1000;
  const cctz::civil_second utc = cctz::civil_second() + (at.value() / 1000 - (ms < 0 ? 1 : 0));
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", utc.year(), utc.month(), utc.day(), utc.hour(),
                     utc.minute(), utc.second(), (ms + 1000) % 1000);
}

}  // namespace edgelog::text
