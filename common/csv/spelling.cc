#include "common/csv/spelling.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/csv/written_time.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::csv {
namespace {

using Replacement = std::pair<std::string_view, std::string_view>;

// In `shape`, 0 stands for any digit.
bool has_shape(std::string_view cell, std::string_view shape) {
  return std::ranges::equal(cell, shape,
                            [](char c, char wanted) { return wanted == '0' ? text::is_digit(c) : c == wanted; });
}

bool has_only_digits(std::string_view cell, std::size_t size_max) {
  return !cell.empty() && cell.size() <= size_max && cell.find_first_not_of("0123456789") == cell.npos;
}

std::string with_sign(std::string_view cell, char from, char to) {
  std::string changed(cell);
  std::ranges::replace(changed, from, to);
  return changed;
}

// A name that several zones share says nothing, so such a file needs --zone. An offset before a name decides.
void replace_zone_name(std::string& time) {
  constexpr Replacement zones[] = {
      {" utc", "+00"},  {" wet", "+00"}, {" west", "+01"}, {" cet", "+01"}, {" cest", "+02"}, {" mez", "+01"},
      {" mesz", "+02"}, {" eet", "+02"}, {" eest", "+03"}, {" jst", "+09"}, {" aest", "+10"}, {" aedt", "+11"},
      {" est", ""},     {" edt", "-04"}, {" cst", ""},     {" cdt", ""},    {" mst", ""},     {" mdt", "-06"},
      {" pst", ""},     {" pdt", "-07"}, {" bst", ""},     {" ist", ""}};
  for (const auto& [name, offset] : zones) {
    if (!time.ends_with(name)) continue;
    time.resize(time.size() - name.size());
    if (time.find_first_of("+-", time.find(':')) == time.npos) time += offset;
  }
}

void drop_weekday(std::string& time) {
  constexpr std::string_view days[] = {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"};
  const std::string word = time.substr(0, time.find_first_of("., "));
  if (word.size() >= 3 && std::ranges::any_of(days, [&](std::string_view day) { return day.starts_with(word); }))
    time.erase(0, time.find_first_not_of("., ", word.size()));
}

void drop_end_of_period(std::string& time) {
  const std::size_t colon = time.find(':'), dash = time.find(" - ");
  if (dash != time.npos && colon != time.npos && colon > dash)
    time.erase(dash, 2);  // It stands between the date and the time of day.
  else if (dash != time.npos)
    time.resize(dash);
  else if (has_form(time, TimeForm::period))
    time.resize(time.rfind('-'));
}

// Beside a date, only a period of up to an hour counts: a column with real offsets cannot have that in each row.
bool is_period(std::string_view cell) {
  const std::size_t colon = cell.find(':'), dash = cell.find('-', colon);
  if (colon == cell.npos || dash != colon + 3 || cell.find('T') != cell.npos) return false;
  const auto start = read_written_time(cell.substr(0, dash)), end = read_written_time(cell.substr(dash + 1));
  if (!start || !start->clock || !end || !end->clock) return false;
  const std::int64_t minutes =
      (end->clock->hour + 24 - start->clock->hour) * 60 + end->clock->minute - start->clock->minute;
  return !start->date || minutes % 1440 <= 60;
}

double serial_day_of(std::string_view cell) { return text::to_number<double>(with_sign(cell, ',', '.')).value_or(0); }

std::string serial_day_text(std::string_view cell) {
  constexpr double serial_of_1970 = 25'569;
  const std::int64_t seconds = std::llround((serial_day_of(cell) - serial_of_1970) * 86'400);
  const text::Date date = text::date_of(seconds / 86'400);
  if (seconds % 86'400 == 0) return fmt::format("{}-{}-{}", date.year, date.month, date.day);
  return fmt::format("{}-{}-{} {}:{:02}:{:02}", date.year, date.month, date.day, seconds / 3'600 % 24,
                     seconds / 60 % 60, seconds % 60);
}

std::string part_text(std::string_view cell, TimeForm form) {
  const auto number = text::number_in<std::int64_t>(cell);
  switch (form) {
    case TimeForm::period: return std::string(cell.substr(0, cell.rfind('-')));
    case TimeForm::serial_day: return serial_day_text(cell);
    case TimeForm::date_and_hour: return fmt::format("{}00", cell);
    case TimeForm::midnight:
      return std::string(
          cell.substr(0, cell.find(':') == cell.npos ? cell.npos : cell.find_last_of(" T", cell.find(':'))));
    case TimeForm::clock_digits:
      return fmt::format("{}:{:02}:{:02}", number / 10'000, number / 100 % 100, number % 100);
    case TimeForm::short_clock: return fmt::format("{}:{:02}", number / 100, number % 100);
    case TimeForm::dotted_clock: return with_sign(cell, '.', ':');
    case TimeForm::hour: return fmt::format("{}:00", cell);
    default: return respelled_time(cell);
  }
}

}  // namespace

std::string respelled_time(std::string_view cell) {
  constexpr std::size_t cell_bytes_max = 80;
  // Databases of Microsoft write a time of day with the 30th of December 1899.
  constexpr Replacement words[] = {{"年", "-"},         {"月", "-"},         {"日", " "},         {"–", "-"},
                                   {" uhr", ""},        {" klo ", " "},      {" kl. ", " "},      {" at ", " "},
                                   {" to ", " - "},     {" bis ", " - "},    {"a. m.", "am"},     {"p. m.", "pm"},
                                   {"gmt+", "+"},       {"gmt-", "-"},       {"utc+", "+"},       {"utc-", "-"},
                                   {"12/30/1899 ", ""}, {"30/12/1899 ", ""}, {"30.12.1899 ", ""}, {"1899-12-30 ", ""}};
  if (cell.size() > cell_bytes_max) return std::string(cell);
  std::string time = text::lower_case(cell);
  for (const auto& [from, to] : words)
    if (const std::size_t at = time.find(from); at != time.npos) time.replace(at, from.size(), to);
  time = std::string(text::trim(time));
  drop_weekday(time);
  replace_zone_name(time);
  drop_end_of_period(time);
  if (has_shape(time, "0000-00")) time += "-01";
  if (has_shape(time.substr(0, time.find(' ')), "00000000")) time.insert(6, 1, '-').insert(4, 1, '-');
  if (time.ends_with('.')) time.pop_back();
  const std::size_t space = time.rfind(' ');
  if (space == time.npos || space < 6) return time;
  if (const std::string last = time.substr(space + 1); has_form(last, TimeForm::dotted_clock))
    time.erase(space + 1).append(with_sign(last, '.', ':'));
  if (time[space - 1] == '.') time.erase(space - 1, 1);
  return time;
}

bool has_form(std::string_view cell, TimeForm form) {
  switch (form) {
    case TimeForm::plain: return true;
    case TimeForm::period: return is_period(cell);
    case TimeForm::serial_day: return serial_day_of(cell) > 32'000 && serial_day_of(cell) < 73'000;  // 1987 to 2099
    case TimeForm::date_and_hour:
      return has_shape(cell, "0000000000") && cell.starts_with("20") &&
             text::parse_iso8601(fmt::format("{} {}:00", respelled_time(cell.substr(0, 8)), cell.substr(8)));
    case TimeForm::midnight: {
      const auto written = read_written_time(cell);
      if (!written || !written->date) return false;
      return !written->clock || (written->clock->hour + written->clock->minute == 0 && !written->clock->offset_minutes);
    }
    case TimeForm::clock_digits: return has_only_digits(cell, 6);
    case TimeForm::short_clock: return has_only_digits(cell, 4);
    case TimeForm::dotted_clock:
      return has_shape(cell, "0.00") || has_shape(cell, "00.00") || has_shape(cell, "0.00.00") ||
             has_shape(cell, "00.00.00");
    default: return has_only_digits(cell, 2);
  }
}

std::string joined_time(std::span<const std::string_view> cells, std::span<const TimeForm> forms) {
  std::string time;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    if (cells[i].empty()) return {};
    const TimeForm form = forms[i] == TimeForm::period || has_form(cells[i], forms[i]) ? forms[i] : TimeForm::plain;
    if (forms[i] == TimeForm::midnight && form != forms[i]) return std::string(cells[i]);  // It has its own time.
    if (form == TimeForm::minute && time.ends_with(":00"))
      time.erase(time.size() - cells[i].size()).append(cells[i]);
    else
      time.append(i == 0 ? "" : " ").append(part_text(cells[i], form));
  }
  return time;
}

}  // namespace edgelog::csv
