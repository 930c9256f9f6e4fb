#include "streams/sql/instants.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <string>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/api.h"

namespace edgelog::streams {
namespace {

constexpr Millis millis_per_day = 86'400'000;
constexpr Millis julian_1970 = 210'866'760'000'000;
constexpr std::size_t size_without_offset = 23, size_without_fraction = 19;

std::string clock_text(Millis time) {
  return std::string(InstantText(time, time).view().substr(0, size_without_offset));
}

Millis instant_of(const text::IsoTime& time, const Query& query) {
  const Millis written = time.wall().value();
  return query.zone && !time.offset_minutes ? query.zone->from_local(written) : written;
}

// Messages appear on /readyz, so they quote no value.
void call_instant_ms(sqlite3_context* context, int, sqlite3_value** arguments) {
  const std::string_view given = text_of(arguments[0]);
  if (given.empty()) return;
  const auto time = text::parse_iso8601(given);
  if (!time)
    return sqlite3_result_error(context, "event_time was compared with a value that is no time like 2026-03-01 08:30",
                                -1);
  sqlite3_result_int64(context, instant_of(*time, *static_cast<const Query*>(sqlite3_user_data(context))));
}

// Only in the hour that a change of the clocks repeats do the bytes sort differently.
int collate_instants(void* query, int one_size, const void* one_text, int other_size, const void* other_text) {
  const std::string_view one(static_cast<const char*>(one_text), static_cast<std::size_t>(one_size));
  const std::string_view other(static_cast<const char*>(other_text), static_cast<std::size_t>(other_size));
  if (one.size() == other.size() && other.ends_with(one.substr(std::min(one.size(), size_without_offset))))
    return one.compare(other);
  const auto left = text::parse_iso8601(one), right = text::parse_iso8601(other);
  if (!left || !right) return one.compare(other);
  const Query& zoned = *static_cast<const Query*>(query);
  const Millis distance = instant_of(*left, zoned) - instant_of(*right, zoned);
  return int{distance > 0} - int{distance < 0};
}

ZonedDates& dates_of(sqlite3_context* context) { return *static_cast<ZonedDates*>(sqlite3_user_data(context)); }

template <std::size_t at, std::size_t size>
void call_zoned_part(sqlite3_context* context, int count, sqlite3_value** arguments) {
  if (const auto moment = dates_of(context).evaluate(count, arguments))
    return_text(context, clock_text(dates_of(context).local(*moment)).substr(at, size));
}

// The second pass of a repeated hour keeps its offset, or it would be read as the first.
void call_zoned_datetime(sqlite3_context* context, int count, sqlite3_value** arguments) {
  ZonedDates& dates = dates_of(context);
  const auto moment = dates.evaluate(count, arguments);
  if (!moment) return;
  const Millis local = dates.local(*moment), instant = dates.instant(*moment);
  const InstantText whole(instant, local);
  std::string written(whole.view().substr(0, size_without_fraction));
  if (dates.instant({local, true}) != instant) written += whole.view().substr(size_without_offset);
  return_text(context, written);
}

void call_zoned_unixepoch(sqlite3_context* context, int count, sqlite3_value** arguments) {
  if (const auto moment = dates_of(context).evaluate(count, arguments))
    sqlite3_result_int64(context, divide_down(dates_of(context).instant(*moment), 1'000));
}

void call_zoned_julianday(sqlite3_context* context, int count, sqlite3_value** arguments) {
  if (const auto moment = dates_of(context).evaluate(count, arguments))
    sqlite3_result_double(context, static_cast<double>(dates_of(context).instant(*moment) + julian_1970) /
                                       static_cast<double>(millis_per_day));
}

// Converts between the Julian day of an instant and that of the local calendar.
template <bool to_calendar>
void call_shifted_day(sqlite3_context* context, int, sqlite3_value** arguments) {
  constexpr double year_10000 = 5'373'484.5, day = millis_per_day;
  const double given = sqlite3_value_double(arguments[0]);
  if (given <= 0 || given > year_10000) return sqlite3_result_value(context, arguments[0]);
  const ZonedDates::Moment moment{std::llround(given * day) - julian_1970, !to_calendar};
  const Millis shifted = to_calendar ? dates_of(context).local(moment) : dates_of(context).instant(moment);
  sqlite3_result_double(context, static_cast<double>(shifted + julian_1970) / day);
}

void call_zoned_strftime(sqlite3_context* context, int count, sqlite3_value** arguments) {
  ZonedDates& dates = dates_of(context);
  const auto moment = count == 0 || any_null(1, arguments) ? std::nullopt : dates.evaluate(count - 1, arguments + 1);
  if (!moment) return;
  const std::string_view format = text_of(arguments[0]);
  const bool counts = format.find("%s") != std::string_view::npos || format.find("%J") != std::string_view::npos;
  if (const auto written =
          dates.plain_strftime(format, clock_text(counts ? dates.instant(*moment) : dates.local(*moment))))
    return_text(context, *written);
}

bool adds_to_instant(std::string_view modifier) {
  return std::ranges::any_of(std::array{"hour", "minute", "second", ":"},
                             [&](const char* unit) { return modifier.find(unit) != std::string_view::npos; });
}

}  // namespace

// Without a formatting library, because it runs for each record.
InstantText::InstantText(Millis time, Millis local) {
  // The offsets of the 19th century have seconds, which the text cannot show.
  const std::int64_t minutes = (local - time) / 60'000;
  const Millis shown = time + minutes * 60'000;
  const std::int64_t day = divide_down(shown, millis_per_day), ms = shown - day * millis_per_day;
  const text::Date date = text::date_of(day);
  std::ranges::copy(std::string_view("0000-00-00 00:00:00.000+00:00"), text_.begin());
  const auto put = [&](std::size_t end, std::int64_t number) {
    for (; number > 0; number /= 10) text_[--end] = static_cast<char>('0' + number % 10);
  };
  put(4, std::min<std::int64_t>(date.year, 9'999));
  put(7, date.month);
  put(10, date.day);
  put(13, ms / 3'600'000);
  put(16, ms / 60'000 % 60);
  put(19, ms / 1'000 % 60);
  put(23, ms % 1'000);
  if (minutes < 0) text_[size_without_offset] = '-';
  put(26, std::abs(minutes) / 60);
  put(29, std::abs(minutes) % 60);
}

void add_instant_functions(sqlite::Database& database, const Query& query) {
  add_function(database, "instant_ms", 1, call_instant_ms, const_cast<Query*>(&query));
  sqlite3_create_collation(database.handle(), "by_instant", SQLITE_UTF8, const_cast<Query*>(&query), collate_instants);
}

Status ZonedDates::replace_functions_of(sqlite::Database& database) {
  auto plain = TAKE(sqlite::Database::open(":memory:"));
  plain_ = std::move(plain);
  auto statement = TAKE(plain_.prepare("SELECT strftime(?, ?, ?)"));
  strftime_ = std::move(statement);
  add_function(database, "date", -1, call_zoned_part<0, 10>, this);
  add_function(database, "time", -1, call_zoned_part<11, 8>, this);
  add_function(database, "datetime", -1, call_zoned_datetime, this);
  add_function(database, "unixepoch", -1, call_zoned_unixepoch, this);
  add_function(database, "julianday", -1, call_zoned_julianday, this);
  add_function(database, "calendar_day", 1, call_shifted_day<true>, this);
  add_function(database, "instant_day", 1, call_shifted_day<false>, this);
  add_function(database, "strftime", -1, call_zoned_strftime, this);
  return Ok{};
}

std::optional<std::string_view> ZonedDates::plain_strftime(std::string_view format, std::string_view time,
                                                           std::string_view modifier) {
  strftime_.reset();
  const auto row = strftime_.bind(1, format).bind(2, time).bind(3, modifier).step();
  if (!row || !*row || strftime_.is_null(0)) return std::nullopt;
  return strftime_.text(0);
}

std::optional<ZonedDates::Moment> ZonedDates::plain_moment(std::string_view time, std::string_view modifier,
                                                           bool is_local) {
  const auto parsed = text::parse_iso8601(plain_strftime("%Y-%m-%d %H:%M:%f", time, modifier).value_or(""));
  if (!parsed) return std::nullopt;
  return Moment{parsed->wall().value(), is_local};
}

std::optional<ZonedDates::Moment> ZonedDates::evaluate(int count, sqlite3_value** arguments) {
  if (count == 0 || any_null(count, arguments)) return std::nullopt;
  const std::string_view given = text_of(arguments[0]);
  std::optional<Moment> moment;
  int next = 1;
  if (const auto time = text::parse_iso8601(given)) {
    moment = Moment{time->wall().value(), !time->offset_minutes};
  } else {
    // A number or 'now' is an instant, and a time of day is local.
    const std::string first = count > 1 ? text::lower_case(text_of(arguments[1])) : "";
    const bool names_unit = first == "unixepoch" || first == "julianday" || first == "auto";
    moment = plain_moment(given, names_unit ? first : "+0 days", given.find(':') != std::string_view::npos);
    next += names_unit ? 1 : 0;
  }
  for (; moment && next < count; ++next) {
    const std::string modifier = text::lower_case(text_of(arguments[next]));
    if (modifier == "localtime") continue;
    if (modifier == "utc" || modifier.starts_with("subsec")) return std::nullopt;
    const bool is_local = !adds_to_instant(modifier);
    moment = plain_moment(clock_text(is_local ? local(*moment) : instant(*moment)), modifier, is_local);
  }
  return moment;
}

}  // namespace edgelog::streams
