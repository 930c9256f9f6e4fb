#include "common/csv/unit.h"

#include <algorithm>
#include <array>
#include <string>

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::csv {

std::pair<std::string_view, std::string_view> split_unit(std::string_view cell) {
  static constexpr auto units = std::to_array<std::string_view>(
      {"°C", "°F", "%",  "%H", "%RH", "ppm", "ppb", "hPa", "Pa", "bar", "mbar", "lx", "lux",
       "W",  "kW", "MW", "Wh", "kWh", "MWh", "V",   "A",   "Hz", "m³",  "m3",   "dB", "dBm"});
  constexpr std::size_t unit_bytes_max = 4;
  const std::size_t end = std::min(cell.find_first_not_of("0123456789+-., "), cell.size());
  const std::string_view written = cell.substr(end);
  if (end == 0 || written.empty() || written.size() > unit_bytes_max) return {cell, {}};
  const std::string lower = text::lower_case(written);
  for (const std::string_view unit : units) {
    const bool has_any_case = unit.size() > 1 && !unit.starts_with('M');
    if (unit == written || (has_any_case && text::lower_case(unit) == lower))
      return {text::trim(cell.substr(0, end)), unit};
  }
  return {cell, {}};
}

}  // namespace edgelog::csv
