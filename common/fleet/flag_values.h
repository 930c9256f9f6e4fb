#pragma once
// What the value of an alarm's field means. Agents and the watch must agree on it.
#include <cstdint>
#include <optional>

#include "common/json/reader.h"

namespace edgelog::flag_values {

enum class Meaning : std::uint8_t {
  on,
  off,
  amount,   // a number other than 0 and 1
  nothing,  // null, or a word such as "unavailable"
  other
};
Meaning meaning_of(const json::Value& value);
// Also of a text that holds only a number.
std::optional<double> number_of(const json::Value& value);
bool is_number(const json::Value& value);

}  // namespace edgelog::flag_values
