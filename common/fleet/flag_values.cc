#include "common/fleet/flag_values.h"

#include <algorithm>
#include <cmath>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::flag_values {

std::optional<double> number_of(const json::Value& value) {
  if (value.kind != json::Kind::number && value.kind != json::Kind::string) return std::nullopt;
  std::string_view digits = text::trim(value.text);
  text::skip(digits, '+');
  const auto number = text::to_number<double>(digits);
  return number && std::isfinite(*number) ? number : std::nullopt;
}

bool is_number(const json::Value& value) { return number_of(value).has_value(); }

Meaning meaning_of(const json::Value& value) {
  if (value.kind == json::Kind::null) return Meaning::nothing;
  if (const auto number = number_of(value))
    return *number == 1 ? Meaning::on : *number == 0 ? Meaning::off : Meaning::amount;
  const std::string word = text::lower_case(text::trim(value.text).substr(0, 16));
  if (word == "true" || word == "on" || word == "yes") return Meaning::on;
  if (word == "false" || word == "off" || word == "no") return Meaning::off;
  constexpr std::string_view absent[] = {"", "unknown", "unavailable", "null", "nan"};
  return std::ranges::count(absent, word) > 0 ? Meaning::nothing : Meaning::other;
}

}  // namespace edgelog::flag_values
