#include "edge-agent/mapping/units.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <span>
#include <vector>

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::agent {
namespace {

struct UnitSpelling {
  std::string_view written, name;  // `written` is in lower case
};

// clang-format off
// A new row here changes the events of existing Home Assistant inputs, so further units go into the next table.
constexpr Unit hub_units[] = {
    {"_c", "°C"}, {"_c", "C"}, {"_c", "°F", 5.0 / 9, -32}, {"_c", "F", 5.0 / 9, -32}, {"_c", "K", 1, -273.15},
    {"_percent", "%"}, {"_ppm", "ppm"}, {"_lux", "lx"}, {"_lux", "Lux"}, {"_lux", "lux"}, {"_dbm", "dBm"},
    {"_hpa", "hPa"}, {"_hpa", "mbar"}, {"_hpa", "Pa", 0.01}, {"_hpa", "kPa", 10}, {"_hpa", "cbar", 10},
    {"_hpa", "bar", 1000}, {"_hpa", "mmHg", 1.333223874}, {"_hpa", "inHg", 33.86389}, {"_hpa", "psi", 68.94757},
    {"_w", "W"}, {"_w", "mW", 0.001}, {"_w", "kW", 1000}, {"_w", "MW", 1e6},
    {"_va", "VA"}, {"_va", "kVA", 1000}, {"_var", "var"}, {"_var", "kvar", 1000},
    {"_v", "V"}, {"_v", "mV", 0.001}, {"_v", "kV", 1000}, {"_a", "A"}, {"_a", "mA", 0.001}, {"_hz", "Hz"},
    {"_wh", "Wh"}, {"_wh", "mWh", 0.001}, {"_wh", "kWh", 1000}, {"_wh", "MWh", 1e6}, {"_wh", "GWh", 1e9},
    {"_wh", "J", 1 / 3600.0}, {"_wh", "kJ", 1e3 / 3600}, {"_wh", "MJ", 1e6 / 3600}, {"_wh", "GJ", 1e9 / 3600},
    {"_m3", "m³"}, {"_m3", "L", 0.001}, {"_m3", "gal", 0.003785411784}, {"_m3", "ft³", 0.028316846592},
    {"_m3", "CCF", 2.8316846592},
    {"_m3h", "m³/h"}, {"_m3h", "L/h", 0.001}, {"_m3h", "L/min", 0.06}, {"_m3h", "L/s", 3.6},
    {"_m3h", "gal/min", 0.22712470704}};
constexpr Unit further_units[] = {{"_wh", "Wmin", 1.0 / 60}, {"_wh", "Ws", 1 / 3600.0}};

constexpr UnitSpelling unit_spellings[] = {
    {"degc", "°C"}, {"deg c", "°C"}, {"deg_c", "°C"}, {"ºc", "°C"}, {"℃", "°C"}, {"cel", "°C"}, {"celsius", "°C"},
    {"degrees-celsius", "°C"}, {"degrees celsius", "°C"},
    {"degf", "°F"}, {"deg f", "°F"}, {"deg_f", "°F"}, {"ºf", "°F"}, {"℉", "°F"}, {"fahrenheit", "°F"},
    {"degrees-fahrenheit", "°F"}, {"degrees fahrenheit", "°F"}, {"kelvin", "K"},
    {"percent", "%"}, {"%rh", "%"}, {"% rh", "%"}, {"m3", "m³"}, {"ft3", "ft³"}, {"m3/h", "m³/h"}};

constexpr std::string_view units_for_any_field[] = {
    "C", "F", "kWh", "Wmin", "kW", "mV", "mA", "MWh", "GJ", "hPa", "kPa", "mmHg", "inHg"};
// clang-format on

template <class Fits>
std::vector<const Unit*> units_where(const Fits& fits) {
  std::vector<const Unit*> found;
  for (const std::span<const Unit> table : {std::span<const Unit>(hub_units), std::span<const Unit>(further_units)})
    for (const Unit& unit : table)
      if (fits(unit)) found.push_back(&unit);
  return found;
}

template <class Fits>
const Unit* first_unit(const Fits& fits) {
  if (const Unit* found = std::ranges::find_if(hub_units, fits); found != std::end(hub_units)) return found;
  const Unit* found = std::ranges::find_if(further_units, fits);
  return found == std::end(further_units) ? nullptr : found;
}

const Unit* unit_named(std::string_view field, std::string_view name) {
  return first_unit([&](const Unit& unit) { return unit.name == name && field.ends_with(unit.ending); });
}

std::string_view last_word(std::string_view field) { return field.substr(field.rfind('_') + 1); }

// Several, since `_mwh` may be mWh or MWh.
std::vector<const Unit*> units_in_name(std::string_view field) {
  const std::string word = text::lower_case(last_word(field));
  return units_where([&](const Unit& unit) { return text::lower_case(unit.name) == word; });
}

bool is_for_any_field(std::string_view spelling) { return std::ranges::count(units_for_any_field, spelling) > 0; }

std::optional<Unit> conversion_into(const std::vector<const Unit*>& targets, std::string_view spelling) {
  const Unit* const source = find_unit(targets.front()->ending, spelling);
  if (source == nullptr) return std::nullopt;
  if (std::ranges::count(targets, source) > 0) return Unit{source->ending, source->name};
  const Unit& target = *targets.front();
  if (std::ranges::count(targets, target.factor, &Unit::factor) < std::ssize(targets)) return std::nullopt;
  return Unit{source->ending, source->name, source->factor / target.factor,
              source->offset - target.offset * target.factor / source->factor};
}

}  // namespace

double Unit::convert(double value) const {
  return is_stored_unit() ? value : std::round((value + offset) * factor * 1000) / 1000;
}

bool names_a_unit(std::string_view field) {
  return first_unit([&](const Unit& unit) { return field.ends_with(unit.ending); }) != nullptr;
}

const Unit* find_hub_unit(std::string_view field, std::string_view name) {
  const Unit* found =
      std::ranges::find_if(hub_units, [&](const Unit& one) { return one.name == name && field.ends_with(one.ending); });
  return found == std::end(hub_units) ? nullptr : found;
}

const Unit* find_unit(std::string_view field, std::string_view spelling) {
  if (const Unit* exact = unit_named(field, spelling)) return exact;
  const std::string lower = text::lower_case(text::trim(spelling));
  const UnitSpelling* known = std::ranges::find(unit_spellings, lower, &UnitSpelling::written);
  if (known != std::end(unit_spellings)) return unit_named(field, known->name);
  const auto alike = units_where(
      [&](const Unit& unit) { return field.ends_with(unit.ending) && text::lower_case(unit.name) == lower; });
  const auto agrees = [&](const Unit* unit) { return unit->factor == alike.front()->factor; };
  return !alike.empty() && std::ranges::all_of(alike, agrees) ? alike.front() : nullptr;
}

std::optional<Unit> find_source_unit(std::string_view field, std::string_view spelling, bool is_constant) {
  if (const Unit* own = find_unit(field, spelling)) return *own;
  const std::vector<const Unit*> named = units_in_name(field);
  if (!named.empty())
    if (const auto conversion = conversion_into(named, spelling)) return conversion;
  const bool has_quantity = !named.empty() || names_a_unit(field);
  const bool may_be_label = is_constant && last_word(field).size() == 1;
  if ((has_quantity && !may_be_label) || !is_for_any_field(spelling)) return std::nullopt;
  return *first_unit([&](const Unit& unit) { return unit.name == spelling; });
}

bool is_source_unit(std::string_view field, std::string_view spelling) {
  return is_for_any_field(spelling) || find_source_unit(field, spelling);
}

std::string expected_units(std::string_view field) {
  const std::vector<const Unit*> named = units_in_name(field);
  if (!named.empty() && !names_a_unit(field)) field = named.front()->ending;
  std::vector<std::string_view> names;
  for (const Unit* unit : units_where([&](const Unit& one) { return field.ends_with(one.ending); }))
    names.push_back(unit->name);
  if (!names.empty()) return fmt::format("one of {}", fmt::join(names, ", "));
  return fmt::format("one of {} (other units need a name that ends with its unit, as temperature_c does)",
                     fmt::join(units_for_any_field, ", "));
}

}  // namespace edgelog::agent
