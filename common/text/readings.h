#pragma once
// Tells a text that a sensor sends instead of a reading. The first value of a field decides the type of its column in
// the lake and in InfluxDB, and such a text must not.
#include <algorithm>
#include <array>
#include <string_view>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::text {

// True for words such as "unavailable", and for any text without a digit in a field whose name ends in a unit.
inline bool stands_for_no_reading(std::string_view field, std::string_view value) {
  constexpr auto words =
      std::to_array<std::string_view>({"unavailable", "not available", "unknown", "undefined", "invalid", "error",
                                       "err", "n/a", "nan", "null", "none", "nil", "inf", "-inf", "no data"});
  constexpr auto units = std::to_array<std::string_view>(
      {"_c", "_percent", "_mv", "_v", "_hpa", "_pa", "_lux", "_ppm", "_w", "_kw", "_wh", "_kwh", "_m3", "_dbm", "_hz"});
  if (std::ranges::any_of(value, is_digit)) return false;
  // An empty text is an ordinary value of a name, a unit or a comment.
  if (!value.empty() && value.find_first_not_of(" -?.") == std::string_view::npos) return true;
  if (std::ranges::any_of(units, [&](std::string_view unit) { return field.ends_with(unit); })) return true;
  return std::ranges::find(words, lower_case(value)) != words.end();
}

}  // namespace edgelog::text
