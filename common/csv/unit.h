#pragma once
// Numbers with a unit in the same cell, for imports and lookup tables.
#include <string_view>
#include <utility>

namespace edgelog::csv {

// "1250.50 kwh" as its number and "kWh". Any other cell stays whole, with an empty unit. The case of the letters counts
// only where it could mean something else, as in mW and MW.
std::pair<std::string_view, std::string_view> split_unit(std::string_view cell);

// "12 A" may be a room.
constexpr bool is_surely_unit(std::string_view unit) { return unit.size() > 1 || unit == "%"; }

}  // namespace edgelog::csv
