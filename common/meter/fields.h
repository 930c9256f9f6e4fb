#pragma once
// The fields in which the event model has what a meter measures.
#include <array>
#include <string_view>

namespace edgelog::meter {

struct Quantity {
  std::string_view counter;   // the meter's reading
  std::string_view interval;  // the use of the interval that begins at the event's time
  std::string_view unit;      // for people
  double per_unit;            // of the fields' own unit
};

inline constexpr std::array<Quantity, 3> quantities{{{"energy_wh", "used_wh", "kWh", 1'000},
                                                     {"volume_m3", "used_m3", "m³", 1},
                                                     {"energy_returned_wh", "returned_wh", "kWh", 1'000}}};

// By either of its fields. Null for any other field.
constexpr const Quantity* quantity_of(std::string_view field) {
  for (const Quantity& one : quantities)
    if (field == one.counter || field == one.interval) return &one;
  return nullptr;
}

}  // namespace edgelog::meter
