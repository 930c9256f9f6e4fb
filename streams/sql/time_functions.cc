// local_time() and local_hour(), and the checks that a rewritten SELECT makes on dates.
#include <fmt/format.h>

#include <memory>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/query/zone.h"
#include "streams/sql/api.h"
#include "streams/sql/conversions.h"
#include "streams/sql/functions.h"

namespace edgelog::streams {
namespace {

// Nothing if the result is NULL or an error. Messages appear on /readyz, so they quote no value.
std::optional<Millis> local_millis(sqlite3_context* context, int count, sqlite3_value** arguments) {
  constexpr double year_10000 = 253'402'300'800'000, year_1 = -62'135'596'800'000;
  if (any_null(count, arguments)) return std::nullopt;
  const bool is_text = sqlite3_value_type(arguments[0]) == SQLITE_TEXT;
  const Cell time =
      is_text ? spelled_number(text_of(arguments[0])) : Cell{Cell::is_real, 0, sqlite3_value_double(arguments[0])};
  if (time.tag == Cell::is_null || time.real <= year_1 || time.real >= year_10000) {
    sqlite3_result_error(context, "a local time needs the milliseconds since 1970, such as time_ms", -1);
    return std::nullopt;
  }
  if (count == 1) return static_cast<const Zone*>(sqlite3_user_data(context))->to_local(static_cast<Millis>(time.real));
  if (const auto* known = static_cast<const Zone*>(sqlite3_get_auxdata(context, 1)))
    return known->to_local(static_cast<Millis>(time.real));
  const auto zone = Zone::named(std::string(text_of(arguments[1])));
  if (!zone) {
    sqlite3_result_error(context, "unknown time zone; expected a name such as Europe/Amsterdam", -1);
    return std::nullopt;
  }
  sqlite3_set_auxdata(context, 1, new Zone(*zone), [](void* kept) { delete static_cast<Zone*>(kept); });
  return zone->to_local(static_cast<Millis>(time.real));
}

// In the form of datetime(), so that date() and strftime() take it.
void call_local_time(sqlite3_context* context, int count, sqlite3_value** arguments) {
  const auto local = local_millis(context, count, arguments);
  if (!local) return;
  const std::string iso = text::format_iso8601(WallMillis{*local});
  return_text(context, iso.substr(0, 10) + ' ' + iso.substr(11, 8));
}

void call_local_hour(sqlite3_context* context, int count, sqlite3_value** arguments) {
  constexpr Millis hour = 3'600'000;
  if (const auto local = local_millis(context, count, arguments))
    sqlite3_result_int64(context, divide_down(*local, hour) - 24 * divide_down(*local, 24 * hour));
}

// Seconds since 1970, taken for milliseconds, fall into its first years. A text with a UTC offset is a time too.
void call_checked_millis(sqlite3_context* context, int, sqlite3_value** arguments) {
  constexpr double march_1973 = 1e11;
  const bool is_text = sqlite3_value_type(arguments[0]) == SQLITE_TEXT;
  if (const auto written = is_text ? text::parse_iso8601(text_of(arguments[0])) : std::nullopt;
      written && written->offset_minutes)
    return sqlite3_result_int64(context, written->wall().value());
  const double time = is_text ? spelled_number(text_of(arguments[0])).real : sqlite3_value_double(arguments[0]);
  if (any_null(1, arguments) || time >= march_1973 || time <= -march_1973)
    return sqlite3_result_value(context, arguments[0]);
  sqlite3_result_error(context,
                       "a local time needs the milliseconds since 1970, such as time_ms; multiply seconds by 1000", -1);
}

// SQLite knows the offset +01:00, but neither PostgreSQL's +01 nor strftime's +0100.
void return_readable_date(sqlite3_context* context, sqlite3_value* date) {
  const std::string_view given = sqlite3_value_type(date) == SQLITE_TEXT ? text_of(date) : std::string_view();
  const std::size_t sign = given.find_first_of("+-", std::string_view("2026-03-01").size());
  if (sign != std::string_view::npos && given.find(':', sign) == std::string_view::npos)
    if (const auto time = text::parse_iso8601(given); time && time->offset_minutes) {
      const std::string_view minutes = given.substr(sign + 3);
      return return_text(context, fmt::format("{}:{}", given.substr(0, sign + 3), minutes.empty() ? "00" : minutes));
    }
  sqlite3_result_value(context, date);
}

// A device's "now" would be the time at which the SELECT runs.
void call_not_now(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) == SQLITE_TEXT && text::lower_case(text_of(arguments[0])) == "now")
    return return_text(context, "no date");
  return_readable_date(context, arguments[0]);
}

// SQLite takes 30 February for a day in March.
bool names_missing_day(std::string_view text) {
  if (text.size() < 10 || text[4] != '-' || text[7] != '-') return false;
  const auto part = [&](std::size_t at) { return text::number_in<std::int64_t>(text.substr(at)); };
  return !text::exists({part(0), part(5), part(8)});
}

// Its arguments are the result of a date function and the time that this was given.
void call_checked_date(sqlite3_context* context, int, sqlite3_value** arguments) {
  const std::string_view given = text_of(arguments[1]);
  if (given.empty() || (!any_null(1, arguments) && !names_missing_day(given)))
    return sqlite3_result_value(context, arguments[0]);
  sqlite3_result_error(context,
                       "a date function got no valid date or modifier; it takes a text such as "
                       "2026-03-01 08:30, or seconds since 1970 and 'unixepoch'",
                       -1);
}

// What is no date, but would pass for one, becomes a text that no date function takes.
void call_written_date(sqlite3_context* context, int, sqlite3_value** arguments) {
  const bool is_text = sqlite3_value_type(arguments[0]) == SQLITE_TEXT;
  if (is_text &&
      (spelled_number(text_of(arguments[0])).tag != Cell::is_null || text::lower_case(text_of(arguments[0])) == "now"))
    return return_text(context, "no date");
  return_readable_date(context, arguments[0]);
}

// A day that the new month lacks becomes its last one.
void call_add_months(sqlite3_context* context, int, sqlite3_value** arguments) {
  const std::string_view given = text_of(arguments[0]);
  const auto time = text::parse_iso8601(given);
  if (!time) return;
  const std::int64_t month = time->date.year * 12 + time->date.month - 1 + sqlite3_value_int64(arguments[1]);
  if (month < 0) return;
  text::Date date{month / 12, month % 12 + 1, time->date.day};
  while (date.day > 28 && !text::exists(date)) --date.day;
  return_text(context, fmt::format("{:04}-{:02}-{:02}{}", date.year, date.month, date.day, given.substr(10)));
}

// Gives 2026-03-01T08:30 and 8:30 the form of datetime() and time(). A time with an offset becomes UTC.
void call_comparable_time(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (sqlite3_value_type(arguments[0]) != SQLITE_TEXT) return sqlite3_result_value(context, arguments[0]);
  const std::string_view given = text_of(arguments[0]);
  const std::size_t colon = given.find(':');
  const bool clock_only = colon == 1 || colon == 2;
  const std::string whole = fmt::format("{}{}{}", clock_only ? "2000-01-01 " : "", colon == 1 ? "0" : "", given);
  const auto time = text::parse_iso8601(whole);
  if (!time || !time->has_time || time->hour == 24) return sqlite3_result_value(context, arguments[0]);
  const std::string iso = text::format_iso8601(time->wall());
  const std::string clock = iso.substr(11, iso.ends_with(".000Z") ? 8 : 12);
  return_text(context, clock_only ? clock : iso.substr(0, 10) + ' ' + clock);
}

}  // namespace

void add_time_functions(sqlite::Database& database, const Query& query) {
  if (query.zone) {
    add_function(database, "local_time", 1, call_local_time, const_cast<Zone*>(&*query.zone));
    add_function(database, "local_hour", 1, call_local_hour, const_cast<Zone*>(&*query.zone));
  }
  add_function(database, "local_time", 2, call_local_time);
  add_function(database, "local_hour", 2, call_local_hour);
  add_function(database, "written_date", 1, call_written_date);
  add_function(database, "not_now", 1, call_not_now);
  add_function(database, "checked_millis", 1, call_checked_millis);
  add_function(database, "add_months", 2, call_add_months);
  add_function(database, "checked_date", 2, call_checked_date);
  add_function(database, "comparable_time", 1, call_comparable_time);
}

}  // namespace edgelog::streams
