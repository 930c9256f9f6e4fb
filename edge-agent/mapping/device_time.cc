#include "edge-agent/mapping/device_time.h"

#include <fmt/format.h>

#include <charconv>

#include "common/base/assert.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"

namespace edgelog::agent {
namespace {

constexpr Duration ahead_tolerance = seconds(300);
// Years 0001 to 9999 in milliseconds: what is beyond is no time that anybody means.
constexpr std::int64_t least_ms = -62'135'596'800'000, most_ms = 253'402'300'799'999;

using text::skip;

bool iso8601(std::string_view written, std::int64_t& ms, bool& local) {
  // Some devices write the offset +08:00 as +8:00.
  constexpr std::size_t short_offset = 4;
  std::string mended;
  if (const std::size_t sign = written.find_last_of("+-");
      sign != std::string_view::npos && written.size() - sign - 1 == short_offset && written[sign + 2] == ':')
    written = mended.assign(written).insert(sign + 1, "0");
  const auto at = text::parse_iso8601(written);
  if (!at || !at->has_time) return false;
  ms = at->wall().value();
  local = !at->offset_minutes;
  return true;
}

// "07/24/05 13:30:00". As in POSIX, the years 69 to 99 belong to the last century.
bool us_local(std::string_view written, std::int64_t& ms) {
  if (written.size() != 17 || written[2] != '/' || written[5] != '/' || written[8] != ' ' || written[14] != ':')
    return false;
  const std::string_view month = written.substr(0, 2), day = written.substr(3, 2), year = written.substr(6, 2);
  bool local = true;
  return iso8601(fmt::format("{}{}-{}-{}{}", year >= "69" ? 19 : 20, year, month, day, written.substr(8)), ms, local);
}

// A JSON number times 10^`scale`, without floating point: "1.766028e9" is one too. What is less than 1 is cut off.
bool number(std::string_view text, int scale, std::int64_t& ms) {
  constexpr std::int64_t exact = 100'000'000'000'000'000;  // one more digit still fits into 64 bits
  const bool negative = skip(text, '-');
  bool any = false;
  ms = 0;
  for (bool whole = true; !text.empty(); text.remove_prefix(1)) {
    const char c = text.front();
    if (c == '.' && whole && any) {
      whole = false;
    } else if (c >= '0' && c <= '9') {
      any = true;
      const bool fits = ms < exact;
      if (fits) ms = ms * 10 + (c - '0');
      if (fits && !whole) --scale;
      if (!fits && whole) ++scale;
    } else {
      break;
    }
  }
  if (skip(text, 'e') || skip(text, 'E')) {
    if (!text.empty() && text.front() == '+') text.remove_prefix(1);
    int exponent = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), exponent);
    if (error != std::errc{} || exponent > 1000 || exponent < -1000) return false;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    scale += exponent;
  }
  for (; scale < 0 && ms != 0; ++scale) ms /= 10;
  for (; scale > 0 && ms != 0; --scale) {
    if (ms > most_ms) return false;
    ms *= 10;
  }
  if (negative) ms = -ms;
  return any && text.empty() && ms >= least_ms && ms <= most_ms;
}

// The size of the number tells its unit.
bool unix_time_of_any_unit(std::string_view text, std::int64_t& ms) {
  constexpr std::int64_t seconds_below = 100'000'000'000;  // the year 5138 in seconds, 1973 in milliseconds
  // Microseconds have 16 digits and nanoseconds 19 from 2001 to 2286; their first 13 are the milliseconds.
  if ((text.size() == 16 || text.size() == 19) && text.find_first_not_of("0123456789") == std::string_view::npos)
    text = text.substr(0, 13);
  if (!number(text, 0, ms)) return false;
  return (ms < seconds_below && ms > -seconds_below) ? number(text, 3, ms) : true;
}

bool read(std::string_view text, TimeFormat format, std::int64_t& ms, bool& local) {
  switch (format) {
    case TimeFormat::iso8601: return iso8601(text, ms, local);
    case TimeFormat::us_local: local = true; return us_local(text, ms);
    case TimeFormat::unix_s: return number(text, 3, ms);
    case TimeFormat::unix_ms: return number(text, 0, ms);
    case TimeFormat::unix_local: local = true; return unix_time_of_any_unit(text, ms);
    case TimeFormat::any:
      if (iso8601(text, ms, local)) return true;
      local = false;
      return unix_time_of_any_unit(text, ms);
  }
  UNREACHABLE();
}

DeviceTime rated_time(std::optional<std::int64_t> read_ms, bool local, WallMillis earliest, WallMillis now,
                      const TimeZone* zone) {
  if (!read_ms || *read_ms < least_ms || *read_ms > most_ms) return {std::nullopt, ClockTrust::unreadable};
  const std::int64_t ms = *read_ms;
  const WallMillis latest = now + ahead_tolerance;
  const bool known = !local || zone != nullptr;
  const WallMillis at = local && known ? zone->to_utc(WallMillis{ms}, latest) : WallMillis{ms};
  if (at < earliest) return {at, ClockTrust::unset};
  if (at > latest) return {at, ClockTrust::ahead};
  return {at, known ? ClockTrust::ok : ClockTrust::local};
}

// An abbreviation such as CST means something else in each part of the world, so only the zone can tell.
DeviceTime rated_local_time(TimePattern::Time time, WallMillis earliest, WallMillis now, const TimeZone* zone) {
  if (time.abbreviation == "UTC" || time.abbreviation == "GMT" || time.abbreviation == "Z")
    return rated_time(time.ms, false, earliest, now, zone);
  if (time.abbreviation.empty() || zone == nullptr) return rated_time(time.ms, true, earliest, now, zone);
  const auto at = zone->to_utc(WallMillis{time.ms}, time.abbreviation);
  return rated_time(at ? std::optional(at->value()) : std::nullopt, false, earliest, now, zone);
}

// "2027-01-05 03:28:13 PST"
std::optional<TimePattern::Time> iso8601_with_abbreviation(std::string_view written) {
  const std::size_t space = written.find_last_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ");
  if (space == std::string_view::npos || written[space] != ' ') return std::nullopt;
  TimePattern::Time time{0, written.substr(space + 1)};
  bool local = false;
  const bool is_zone = time.abbreviation.size() >= 3;  // and not PM
  return is_zone && iso8601(written.substr(0, space), time.ms, local) && local ? std::optional(time) : std::nullopt;
}

}  // namespace

DeviceTime read_device_time(std::string_view text, TimeFormat format, WallMillis earliest, WallMillis now,
                            const TimeZone* zone) {
  std::int64_t ms = 0;
  bool local = false;
  const bool fits = read(text, format, ms, local);
  if (!fits && (format == TimeFormat::any || format == TimeFormat::iso8601))
    if (const auto time = iso8601_with_abbreviation(text)) return rated_local_time(*time, earliest, now, zone);
  return rated_time(fits ? std::optional(ms) : std::nullopt, local, earliest, now, zone);
}

DeviceTime read_device_time(std::string_view text, const TimePattern& pattern, WallMillis earliest, WallMillis now,
                            const TimeZone* zone) {
  const auto time = pattern.read(text);
  if (time && pattern.is_local()) return rated_local_time(*time, earliest, now, zone);
  return rated_time(time ? std::optional(time->ms) : std::nullopt, false, earliest, now, zone);
}

std::string_view name_of(ClockTrust trust) {
  switch (trust) {
    case ClockTrust::none: return "none";
    case ClockTrust::ok: return "ok";
    case ClockTrust::unset: return "unset";
    case ClockTrust::ahead: return "ahead";
    case ClockTrust::local: return "local";
    case ClockTrust::unreadable: return "unreadable";
  }
  UNREACHABLE();
}

}  // namespace edgelog::agent
