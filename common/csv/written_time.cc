#include "common/csv/written_time.h"

#include <algorithm>
#include <array>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::csv {
namespace {

// Newer systems write a no-break space before AM and PM.
constexpr std::string_view time_spaces = " \u00a0\u202f";

std::string_view take_any_of(std::string_view& rest, std::string_view letters) {
  const std::string_view taken = rest.substr(0, rest.find_first_not_of(letters));
  rest.remove_prefix(taken.size());
  return taken;
}

std::string_view take_time_digits(std::string_view& rest) {
  const std::string_view digits(rest.begin(), std::ranges::find_if_not(rest, text::is_digit));
  rest.remove_prefix(digits.size());
  return digits;
}

bool take_two_digits(std::string_view& rest, std::int64_t& value) {
  if (rest.size() < 2 || !text::is_digit(rest[0]) || !text::is_digit(rest[1])) return false;
  value = text::number_in<std::int64_t>(rest.substr(0, 2));
  rest.remove_prefix(2);
  return true;
}

// Returns 0 for anything but an English name, whole or shortened.
std::int64_t month_named(std::string_view word) {
  constexpr std::array<std::string_view, 12> names{"january",   "february", "march",    "april",
                                                   "may",       "june",     "july",     "august",
                                                   "september", "october",  "november", "december"};
  const auto* const found =
      std::ranges::find_if(names, [&](std::string_view name) { return word.size() >= 3 && name.starts_with(word); });
  return found == names.end() ? 0 : found - names.begin() + 1;
}

// Takes three numbers, or two and the name of a month.
std::optional<WrittenDate> take_written_date(std::string_view& rest) {
  WrittenDate written;
  std::array<std::string_view, 3> parts;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i > 0) written.dots |= take_any_of(rest, "./-, ").starts_with('.');
    parts[i] = take_time_digits(rest);
    if (parts[i].empty() && i < 2) parts[i] = take_any_of(rest, "abcdefghijklmnopqrstuvwxyz");
    if (parts[i].empty()) return std::nullopt;
  }
  const bool year_first = parts[0].size() == 4 && text::is_digit(parts[0][0]);
  if (year_first) std::swap(parts[0], parts[2]);
  if (!text::is_digit(parts[0][0])) std::swap(parts[0], parts[1]);
  const bool named = !text::is_digit(parts[1][0]);
  if (parts[0].size() > 2 || (!named && parts[1].size() > 2) || (parts[2].size() != 2 && parts[2].size() != 4))
    return std::nullopt;
  const auto number = [](std::string_view digits) { return text::number_in<std::int64_t>(digits); };
  written.date = {number(parts[2]), named ? month_named(parts[1]) : number(parts[1]), number(parts[0])};
  written.short_year = parts[2].size() == 2;
  if (written.short_year) written.date.year += written.date.year < 69 ? 2000 : 1900;  // POSIX reads them so.
  written.either_order = !year_first && !named;
  return written.date.month > 0 && written.date.day > 0 ? std::optional(written) : std::nullopt;
}

// Takes "am" or "p.m." if it is there, and turns the hour into one of 24.
bool take_half_of_day(std::string_view& rest, std::int64_t& hour) {
  const bool afternoon = rest.starts_with('p');
  if (!text::skip(rest, 'a') && !text::skip(rest, 'p')) return true;
  text::skip(rest, '.');
  if (!text::skip(rest, 'm') || hour > 12) return false;
  text::skip(rest, '.');
  hour = hour % 12 + (afternoon ? 12 : 0);
  return true;
}

// Reads nothing, "z", "utc", "+02:00", "+0200" or "-03".
bool read_utc_offset(std::string_view rest, WrittenClock& clock) {
  if (rest.empty()) return true;
  clock.offset_minutes = 0;
  if (rest == "z" || rest == "utc" || rest == "gmt") return true;
  const bool west = rest.starts_with('-');
  std::int64_t hours = 0, minutes = 0;
  if ((!text::skip(rest, '+') && !text::skip(rest, '-')) || !take_two_digits(rest, hours)) return false;
  text::skip(rest, ':');
  if (!rest.empty() && !take_two_digits(rest, minutes)) return false;
  clock.offset_minutes = (west ? -1 : 1) * (hours * 60 + minutes);
  return rest.empty() && hours <= 18 && minutes < 60;
}

std::optional<WrittenClock> read_written_clock(std::string_view rest) {
  WrittenClock clock;
  const std::string_view hours = take_time_digits(rest);
  if (hours.empty() || hours.size() > 2 || !text::skip(rest, ':') || !take_two_digits(rest, clock.minute))
    return std::nullopt;
  clock.hour = text::number_in<std::int64_t>(hours);
  if (text::skip(rest, ':') && !take_two_digits(rest, clock.second.emplace())) return std::nullopt;
  if (clock.second && (text::skip(rest, '.') || text::skip(rest, ','))) {
    clock.fraction = take_time_digits(rest);
    if (clock.fraction.empty() || clock.fraction.size() > 9) return std::nullopt;
  }
  take_any_of(rest, time_spaces);
  if (!take_half_of_day(rest, clock.hour)) return std::nullopt;
  take_any_of(rest, time_spaces);
  const std::int64_t second = clock.second.value_or(0);
  const bool end_of_day = clock.hour == 24 && clock.minute == 0 && second == 0;
  const bool in_range = end_of_day || (clock.hour < 24 && clock.minute < 60 && second <= 60);
  return in_range && read_utc_offset(rest, clock) ? std::optional(clock) : std::nullopt;
}

// Each date and each time of day has at least two numbers.
bool has_two_numbers(std::string_view cell) {
  int numbers = 0;
  bool was_digit = false;
  for (const char letter : cell) {
    const bool is_digit = text::is_digit(letter);
    numbers += is_digit && !was_digit ? 1 : 0;
    was_digit = is_digit;
  }
  return numbers >= 2;
}

}  // namespace

std::optional<WrittenTime> read_written_time(std::string_view cell) {
  constexpr std::size_t size_max = 48;
  if (cell.size() > size_max || !has_two_numbers(cell)) return std::nullopt;
  const std::string lower = text::lower_case(cell);
  std::string_view rest = lower;
  WrittenTime written;
  if (rest.find(':') > 2) {
    written.date = take_written_date(rest);
    if (!written.date) return std::nullopt;
    if (rest.empty()) return written;
    take_any_of(rest, ", t\u00a0\u202f");
  }
  written.clock = read_written_clock(rest);
  return written.clock ? std::optional(written) : std::nullopt;
}

}  // namespace edgelog::csv
