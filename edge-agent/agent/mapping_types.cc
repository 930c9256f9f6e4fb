#include "edge-agent/agent/mapping_types.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <limits>

#include "edge-agent/agent/mapping_secrets.h"

namespace edgelog::agent {
namespace {

// In the model's unit, a value is (value + offset) * factor.
struct SourceUnit {
  std::string_view name;
  double factor = 1, offset = 0;
};
constexpr std::array<SourceUnit, 13> source_units{{{"C"},
                                                   {"F", 5.0 / 9, -32},
                                                   {"kWh", 1000},
                                                   {"Wmin", 1.0 / 60},
                                                   {"kW", 1000},
                                                   {"mV", 0.001},
                                                   {"mA", 0.001},
                                                   {"MWh", 1e6},
                                                   {"GJ", 1e9 / 3600},
                                                   {"hPa"},
                                                   {"kPa", 10},
                                                   {"mmHg", 1.333223874},
                                                   {"inHg", 33.86389}}};

std::optional<double> finite_double(std::string_view number) {
  double value = 0;
  if (std::from_chars(number.data(), number.data() + number.size(), value).ec != std::errc{}) return std::nullopt;
  return value;
}

bool has_word(std::string_view text, const std::vector<std::string>& patterns) {
  const auto in_word = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; };
  for (auto at = text.begin(); (at = std::find_if(at, text.end(), in_word)) != text.end();) {
    const auto end = std::find_if_not(at, text.end(), in_word);
    if (fits_any(patterns, std::string_view(at, end))) return true;
    at = end;
  }
  return false;
}

}  // namespace

std::optional<std::string> as_json_text(const JsonField& field) {
  if (field.kind == JsonKind::string) return std::string(field.raw);
  if (field.kind != JsonKind::number && field.kind != JsonKind::boolean) return std::nullopt;
  return fmt::format("\"{}\"", field.raw);
}

std::optional<std::string> as_measurement(std::string_view text) {
  if (!is_json_number(text)) return std::nullopt;
  const bool long_text = std::ranges::count_if(text, text::is_digit) > std::numeric_limits<double>::digits10;
  const bool exponent = text.find_first_of("eE") != std::string_view::npos;
  // No identifier has a point, or a sign in its middle.
  const bool surely_a_number = text.find_first_of(".+-", 1) != std::string_view::npos;
  const auto value = finite_double(text);
  if (!value || ((long_text || exponent) && !surely_a_number)) return std::nullopt;
  return long_text ? fmt::format("{}", *value) : std::string(text);
}

std::optional<std::string> in_model_unit(std::string_view number, std::string_view unit) {
  const auto* known = std::ranges::find(source_units, unit, &SourceUnit::name);
  if (unit.empty() || (known != source_units.end() && known->factor == 1)) return std::string(number);
  const auto value = finite_double(number);
  if (known == source_units.end() || !value) return std::nullopt;
  // Three decimals are finer than any of these sensors, and hide the noise of binary arithmetic.
  const double converted = std::round((*value + known->offset) * known->factor * 1000) / 1000;
  return std::isfinite(converted) ? std::optional(fmt::format("{}", converted)) : std::nullopt;
}

std::string model_source_units() {
  std::string names;
  for (const SourceUnit& unit : source_units) names.append(names.empty() ? "" : ", ").append(unit.name);
  return names;
}

std::optional<std::string> as_model_type(const ValueRule& rule, const JsonField& field, std::string_view unit) {
  if (!rule.words.empty()) {
    if (has_word(field.text, rule.words)) return "true";
    return has_word(field.text, rule.unsure) ? std::nullopt : std::optional<std::string>("false");
  }
  if (!rule.map.empty()) {
    const auto entry = std::ranges::find_if(rule.map, [&](const auto& one) { return one.first == field.text; });
    return entry == rule.map.end() ? std::nullopt : std::optional(entry->second);
  }
  if (rule.kind == JsonKind::string) return as_json_text(field);
  if (rule.kind == JsonKind::number) {
    const auto number = as_measurement(field.text);
    return number ? in_model_unit(*number, unit) : std::nullopt;
  }
  if (rule.kind == JsonKind::boolean)
    return field.text == "true" || field.text == "false" ? std::optional(std::string(field.text)) : std::nullopt;
  return !rule.kind || rule.kind == field.kind ? std::optional(std::string(field.raw)) : std::nullopt;
}

}  // namespace edgelog::agent
