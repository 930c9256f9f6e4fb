#include "streams/query/csv_dates.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

struct WrittenDate {
  std::optional<text::Date> date;  // as if the day came first; none for a time of day
  bool either_order = false, short_year = false, dots = false;
  std::string clock;  // such as 08:30:00, or empty
};

std::string_view take_while(std::string_view& rest, std::string_view letters) {
  const std::string_view taken = rest.substr(0, rest.find_first_not_of(letters));
  rest.remove_prefix(taken.size());
  return taken;
}

std::string_view take_digits(std::string_view& rest) { return take_while(rest, "0123456789"); }

// 0 for anything but an English name, whole or shortened.
std::int64_t month_named(std::string_view word) {
  constexpr std::array<std::string_view, 12> names{"january",   "february", "march",    "april",
                                                   "may",       "june",     "july",     "august",
                                                   "september", "october",  "november", "december"};
  const auto* const found =
      std::ranges::find_if(names, [&](std::string_view name) { return word.size() >= 3 && name.starts_with(word); });
  return found == names.end() ? 0 : found - names.begin() + 1;
}

// 8:30, 08:30:05.25 or 8:30 pm, perhaps with an offset.
std::optional<std::string> read_clock(std::string_view rest) {
  const std::string_view hours = take_digits(rest);
  if (hours.empty() || hours.size() > 2 || !rest.starts_with(':')) return std::nullopt;
  const std::string_view tail = take_while(rest, "0123456789:.+-");
  take_while(rest, " \u00a0\u202f");
  const bool half_days = rest == "am" || rest == "pm";
  int hour = text::number_in<int>(hours);
  if (half_days ? hour > 12 : !rest.empty() && rest != "z") return std::nullopt;
  if (half_days) hour = hour % 12 + (rest == "pm" ? 12 : 0);
  std::string clock = fmt::format("{:02}{}{}", hour, tail, rest == "z" ? "Z" : "");
  return text::parse_iso8601("2000-01-01 " + clock) ? std::optional(clock) : std::nullopt;
}

// Three numbers, or two and the name of a month.
bool take_date(std::string_view& rest, WrittenDate& written) {
  std::array<std::string_view, 3> parts;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i > 0) written.dots |= take_while(rest, "./-, ").starts_with('.');
    parts[i] = take_digits(rest);
    if (parts[i].empty() && i < 2) parts[i] = take_while(rest, "abcdefghijklmnopqrstuvwxyz");
    if (parts[i].empty()) return false;
  }
  const bool year_first = parts[0].size() == 4 && text::is_digit(parts[0][0]);
  if (year_first) std::swap(parts[0], parts[2]);
  if (!text::is_digit(parts[0][0])) std::swap(parts[0], parts[1]);
  const bool named = !text::is_digit(parts[1][0]);
  if (parts[0].size() > 2 || (!named && parts[1].size() > 2) || (parts[2].size() != 2 && parts[2].size() != 4))
    return false;
  const auto number = [](std::string_view digits) { return text::number_in<std::int64_t>(digits); };
  text::Date date{number(parts[2]), named ? month_named(parts[1]) : number(parts[1]), number(parts[0])};
  written.short_year = parts[2].size() == 2;
  if (written.short_year) date.year += date.year < 69 ? 2000 : 1900;  // as in POSIX
  written.either_order = !year_first && !named;
  written.date = date;
  return date.month > 0 && date.day > 0;
}

std::optional<WrittenDate> read_written_date(std::string_view cell) {
  constexpr std::size_t size_max = 48;
  if (cell.size() > size_max) return std::nullopt;
  const std::string lower = text::lower_case(cell);
  std::string_view rest = lower;
  WrittenDate written;
  if (rest.find(':') > 2 && !take_date(rest, written)) return std::nullopt;
  take_while(rest, ", t");
  if (rest.empty()) return written;
  const auto clock = read_clock(rest);
  if (!clock) return std::nullopt;
  written.clock = *clock;
  return written;
}

text::Date month_first(text::Date date) { return {date.year, date.day, date.month}; }

}  // namespace

void DateColumn::survey(std::string_view cell) {
  if (cell.empty()) return;
  const auto written = read_written_date(cell);
  const bool as_written = written && (!written->date || text::exists(*written->date));
  const bool swapped = written && written->either_order && text::exists(month_first(*written->date));
  ++(as_written || swapped ? dates_ : others_);
  if (!as_written && !swapped) return;
  has_other_form_ |= !text::parse_iso8601(cell);
  has_short_years_ |= written->short_year;
  if (!written->either_order) return;
  has_dots_ |= written->dots;
  day_first_ |= !swapped;
  month_first_ |= !as_written;
  has_doubtful_ |= as_written && swapped && written->date->day != written->date->month;
}

// 01.03.12 may be a room or a version, so a column that the SELECT does not compare is converted only beyond doubt.
void DateColumn::decide(DateUse use, std::string_view order) {
  if (!order.empty()) {
    day_first_ = order == "day-first";
    month_first_ = !day_first_;
  }
  day_first_ |= has_dots_ && !month_first_;  // no country writes month.day.year
  const bool certain =
      others_ == 0 && !has_short_years_ && (day_first_ != month_first_ || (!has_doubtful_ && !day_first_));
  converts_ = use != DateUse::as_text && dates_ > others_ && has_other_form_ && (certain || use == DateUse::as_date);
}

Status DateColumn::convert(std::string_view cell, std::string_view column, std::string& row) const {
  auto written = read_written_date(cell);
  if (written && written->either_order) {
    if (day_first_ == month_first_ && written->date->day != written->date->month)
      return Error{Code::invalid,
                   fmt::format(R"(column {}: {} {}; give the table dates = "day-first" or "month-first")", column, cell,
                               day_first_ ? "is among dates of both orders" : "has two readings")};
    if (month_first_) written->date = month_first(*written->date);
  }
  if (!written || (written->date && !text::exists(*written->date)))
    return Error{
        Code::invalid,
        fmt::format(
            R"(column {0}: expected a date like the others, got {1}; correct it, or give the table fields = {{ "{0}" = "text" }})",
            column, cell)};
  std::string text = written->clock;
  if (const auto& date = written->date)
    text = fmt::format("{:04}-{:02}-{:02}{}{}", date->year, date->month, date->day, text.empty() ? "" : " ", text);
  add_cell(row, std::string_view(text));
  return Ok{};
}

}  // namespace edgelog::streams
