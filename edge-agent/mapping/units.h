#pragma once
// The units in which devices send numbers. The ending of an event's field, such as `_c` or `_wh`, names the unit that
// is stored, and so the quantity. Pure.
#include <optional>
#include <string>
#include <string_view>

namespace edgelog::agent {

// In a field with this ending, a value of this unit is (value + offset) * factor.
struct Unit {
  std::string_view ending, name;
  double factor = 1, offset = 0;

  bool is_stored_unit() const { return factor == 1 && offset == 0; }
  // Rounded to three decimals, which are finer than any of these sensors and hide the noise of binary arithmetic.
  double convert(double value) const;
};

// Whether the field's name ends with a unit.
bool names_a_unit(std::string_view field);

// These return null if the field's quantity has no such unit.
// The unit exactly as Home Assistant spells it.
const Unit* find_hub_unit(std::string_view field, std::string_view name);
// Also in other spellings, such as `degF` and `m3`, and in another case unless that is ambiguous, as `mw` is.
const Unit* find_unit(std::string_view field, std::string_view spelling);

// The conversion into the unit with which the field's name ends, also one that the model does not store, such as
// `_kwh`. If the name ends with none, a few units, such as `F` and `kWh`, become the model's.
// `is_constant`: the mapping states the unit, so a last letter of the name, as in `power_a`, may mean a phase.
std::optional<Unit> find_source_unit(std::string_view field, std::string_view spelling, bool is_constant = false);
// Whether a mapping may have this constant `from`. One of another quantity gives no value.
bool is_source_unit(std::string_view field, std::string_view spelling);
// For messages: the units that give a value.
std::string expected_units(std::string_view field);

}  // namespace edgelog::agent
