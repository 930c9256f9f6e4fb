#include "streams/query/csv_dates.h"

#include <fmt/format.h>

#include <cstdlib>

#include "common/csv/time_reader.h"
#include "common/text/iso8601.h"
#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

// Writes the time in the form that SQLite's functions take, and as precisely as the cell had it.
std::string clock_text(const csv::WrittenClock& clock) {
  std::string text = fmt::format("{:02}:{:02}", clock.hour, clock.minute);
  if (clock.second) text += fmt::format(":{:02}", *clock.second);
  if (!clock.fraction.empty()) text += '.' + clock.fraction;
  if (!clock.offset_minutes) return text;
  const std::int64_t minutes = std::abs(*clock.offset_minutes);
  if (minutes == 0) return text + 'Z';
  return fmt::format("{}{}{:02}:{:02}", text, *clock.offset_minutes < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

}  // namespace

// 45352 and 2024-03 may also be a number and a name.
std::optional<csv::WrittenTime> DateColumn::read(std::string_view cell) const {
  return use_.needs_dates ? csv::read_written_time(csv::plain_time(cell)) : csv::read_written_time(cell);
}

void DateColumn::survey(std::string_view cell) {
  if (cell.empty()) return;
  const auto written = read(cell);
  const std::optional<csv::WrittenDate> day = written ? written->date : std::nullopt;
  const bool as_written = written && (!day || text::exists(day->date));
  const bool swapped = day && day->either_order && text::exists(day->month_first());
  ++(as_written || swapped ? dates_ : others_);
  if (!as_written && !swapped) return;
  has_other_form_ |= !text::parse_iso8601(cell);
  has_short_years_ |= day && day->short_year;
  if (!day || !day->either_order) return;
  has_dots_ |= day->dots;
  day_first_ |= !swapped;
  month_first_ |= !as_written;
  has_doubtful_ |= as_written && swapped && day->date.day != day->date.month;
}

// 01.03.12 may be a room or a version, so a column that the SELECT does not compare is converted only beyond doubt.
Result<std::string> DateColumn::decide(std::string_view order, std::string_view column) {
  const DateUse& use = use_;
  if (!has_dates() || !has_other_form_) return std::string();
  if (!order.empty()) {
    day_first_ = order == "day-first";
    month_first_ = !day_first_;
  }
  day_first_ |= has_dots_ && !month_first_;  // no country writes month.day.year
  const bool certain =
      others_ == 0 && !has_short_years_ && (day_first_ != month_first_ || (!has_doubtful_ && !day_first_));
  const bool as_text = use.splits || use.imitates;
  const bool by_file = use.strict && (certain || (!order.empty() && others_ == 0));
  converts_ = by_file || (!as_text && (certain || use.compares));
  if (by_file && use.imitates)
    return Error{Code::invalid,
                 fmt::format("column {} has dates, which read like 2026-03-01 in SQL; compare it with date()", column)};
  if (by_file && use.splits && use.is_question)
    return fmt::format("column {} has dates, which read like 2026-03-01 also in substr() and LIKE", column);
  if (use.strict && !by_file && converts_ && use.shows)
    return Error{Code::invalid, fmt::format("column {0} may hold dates or texts, and only a part of the SELECT takes "
                                            "it for dates; write date({0}) everywhere, or trim({0}) for texts; "
                                            R"(a query file can give the table dates = "day-first" or "month-first")",
                                            column)};
  if (by_file || !as_text || !use.compares || !use.strict) return std::string();
  return Error{Code::invalid, fmt::format("column {} is compared as text and not as dates, because the SELECT also "
                                          "takes it apart; use strftime() for its parts",
                                          column)};
}

Status DateColumn::convert(std::string_view cell, std::string_view column, std::string& row) const {
  const auto written = read(cell);
  std::optional<text::Date> date;
  if (written && written->date) date = written->date->date;
  if (date && written->date->either_order) {
    if (day_first_ == month_first_ && date->day != date->month)
      return Error{Code::invalid,
                   fmt::format(R"(column {}: {} {}; give the table dates = "day-first" or "month-first")", column, cell,
                               day_first_ ? "is among dates of both orders" : "has two readings")};
    if (month_first_) date = written->date->month_first();
  }
  if (!written || (date && !text::exists(*date)))
    return Error{
        Code::invalid,
        fmt::format(
            R"(column {0}: expected a date like the others, got {1}; correct it, or give the table fields = {{ "{0}" = "text" }})",
            column, cell)};
  std::string text = written->clock ? clock_text(*written->clock) : "";
  if (date)
    text = fmt::format("{:04}-{:02}-{:02}{}{}", date->year, date->month, date->day, text.empty() ? "" : " ", text);
  add_cell(row, std::string_view(text));
  return Ok{};
}

}  // namespace edgelog::streams
