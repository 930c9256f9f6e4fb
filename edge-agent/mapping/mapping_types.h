#pragma once
// A device's value in the type and unit that the event model gives its field. Each result is JSON. Pure.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

// A string, number or boolean as a string with exactly its text.
std::optional<std::string> as_json_text(const JsonField& field);

// The number that `text` stands for, if a double holds it. What may be an identifier is none: 4E123456, 0012, and
// whole numbers of more than 15 digits.
std::optional<std::string> as_measurement(std::string_view text);

// Why a field gives no value. With `no_reading` and `out_of_range`, the device says that it has none.
enum class Misfit : std::uint8_t { none, no_reading, out_of_range, not_in_map, no_unit, unknown_unit, wrong_kind };

struct Converted {
  Misfit misfit = Misfit::none;
  std::string json = {};

  bool fits() const { return misfit == Misfit::none; }
};

// The field as `rule` wants it. `unit` is empty if neither the line nor the message names one.
Converted as_model_type(const ValueRule& rule, const JsonField& field, std::string_view unit);

}  // namespace edgelog::agent
