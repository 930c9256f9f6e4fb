#include "connect/core/interval.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <string_view>

#include "common/text/strings.h"
#include "connect/core/row.h"

namespace edgelog::connect {
namespace {

// An interval holds months, days and microseconds, and carries nothing upward: `interval day` makes 0 of 48 hours.
enum class Holds : unsigned char { months, days, micros };
struct IntervalUnit {
  std::string_view prefix;
  Holds holds;
  std::int64_t size;
};
constexpr std::int64_t second_us = 1'000'000, minute_us = 60 * second_us, hour_us = 60 * minute_us;

// The first that matches counts.
constexpr std::array interval_units{IntervalUnit{"mic", Holds::micros, 1},
                                    IntervalUnit{"us", Holds::micros, 1},
                                    IntervalUnit{"millis", Holds::micros, 1'000},
                                    IntervalUnit{"ms", Holds::micros, 1'000},
                                    IntervalUnit{"mil", Holds::months, 12'000},
                                    IntervalUnit{"mo", Holds::months, 1},
                                    IntervalUnit{"m", Holds::micros, minute_us},
                                    IntervalUnit{"s", Holds::micros, second_us},
                                    IntervalUnit{"h", Holds::micros, hour_us},
                                    IntervalUnit{"dec", Holds::months, 120},
                                    IntervalUnit{"d", Holds::days, 1},
                                    IntervalUnit{"w", Holds::days, 7},
                                    IntervalUnit{"y", Holds::months, 12},
                                    IntervalUnit{"c", Holds::months, 1'200}};

std::int64_t ten_to(std::size_t exponent) { return exponent == 0 ? 1 : 10 * ten_to(exponent - 1); }

// Whether `number` times `size` is a multiple of `step`, which is at most an hour in microseconds.
bool is_multiple(std::string_view number, std::int64_t size, std::int64_t step) {
  const std::size_t point = std::min(number.find('.'), number.size());
  std::string_view fraction = number.substr(std::min(point + 1, number.size()));
  fraction = fraction.substr(0, fraction.find_last_not_of('0') + 1);
  if (fraction.size() > 9 || point + fraction.size() > 18) return false;
  const std::int64_t divisor = step * ten_to(fraction.size());
  const auto digits = number_in<std::int64_t>(std::string(number.substr(0, point)).append(fraction));
  return digits % (divisor / std::gcd(divisor, size)) == 0;
}

std::int64_t step_us(const Column& column) {
  if (column.last_field == IntervalField::hour) return hour_us;
  if (column.last_field == IntervalField::minute) return minute_us;
  return ten_to(static_cast<std::size_t>(6 - std::clamp(column.scale.value_or(6), 0, 6)));
}

bool keeps_quantity(const Column& column, std::string_view number, std::string_view word) {
  if (number.find_first_not_of("0.") == std::string_view::npos) return true;
  const auto* const unit =
      std::ranges::find_if(interval_units, [&](const IntervalUnit& each) { return word.starts_with(each.prefix); });
  if (unit == interval_units.end()) return false;
  const IntervalField last = column.last_field;
  if (unit->holds == Holds::months) return is_multiple(number, unit->size, last == IntervalField::year ? 12 : 1);
  if (last == IntervalField::day && unit->holds == Holds::days) return is_multiple(number, unit->size, 1);
  if (last <= IntervalField::day) return false;
  return is_multiple(number, unit->holds == Holds::days ? unit->size * 24 * hour_us : unit->size, step_us(column));
}

// Numbers whose places name their units: 1:02:03, 2:03.5 or 1-6.
bool keeps_places(const Column& column, std::string_view text) {
  static constexpr std::array<std::string_view, 6> words{"y", "mo", "d", "h", "m", "s"};
  const auto colons = std::ranges::count(text, ':');
  std::size_t place = colons == 0 ? 0 : colons == 1 && text.find('.') != std::string_view::npos ? 4 : 3;
  for (; !text.empty(); ++place) {
    const std::size_t end = std::min(text.find_first_of(":-"), text.size());
    if (place == words.size() || !keeps_quantity(column, text.substr(0, end), words[place])) return false;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return true;
}

std::string_view take_run(std::string_view& text, std::string_view characters) {
  const std::string_view run = text.substr(0, text.find_first_not_of(characters));
  text.remove_prefix(run.size());
  return run;
}

}  // namespace

bool interval_keeps(const Column& column, std::string_view text) {
  constexpr std::string_view digits = "0123456789.", letters = "abcdefghijklmnopqrstuvwxyz";
  const std::string lower = text::lower_case(text);
  // In ISO 8601, M before the T is a month.
  const std::size_t iso_date_size = lower.starts_with('p') ? std::min(lower.find('t'), lower.size()) : 0;
  std::string_view rest = lower;
  while (rest.find_first_of(digits) != std::string_view::npos) {
    rest.remove_prefix(rest.find_first_of(digits));
    const bool in_iso_date = lower.size() - rest.size() < iso_date_size;
    const std::string_view number = take_run(rest, "0123456789.:-");
    take_run(rest, " \t\n\r\v\f");
    std::string_view word = take_run(rest, letters);
    if (number.find_first_of(":-") != std::string_view::npos) {
      if (!keeps_places(column, number)) return false;
      continue;
    }
    if (in_iso_date && word.starts_with('m')) word = "mo";
    // A number without a unit is days before a time. Alone, it is seconds to a cast but the last field to COPY.
    if (word.empty() && rest.find(':') != std::string_view::npos) word = "d";
    if (word.empty() && column.last_field == IntervalField::second) word = "s";
    if (!keeps_quantity(column, number, word)) return false;
  }
  return true;
}

}  // namespace edgelog::connect
