#include "edge-agent/mapping/mapping_types.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <limits>

#include "common/text/strings.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/units.h"

namespace edgelog::agent {
namespace {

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

struct WrittenNumber {
  std::string json;
  std::string_view unit = {};
};

// As people write it: "+021,5 °C". A comma before three digits may separate thousands, so that is no number.
std::optional<WrittenNumber> read_written_number(std::string_view written) {
  written = text::trim(written);
  const std::string sign = written.starts_with('-') ? "-" : "";
  if (!text::skip(written, '-')) text::skip(written, '+');
  std::string digits(written.substr(0, written.find_first_not_of("0123456789.,")));
  const std::string_view unit = text::trim(written.substr(digits.size()));
  if (const std::size_t comma = digits.find(','); comma != std::string::npos && digits.size() - comma != 4)
    digits[comma] = '.';
  while (digits.size() > 1 && digits[0] == '0' && text::is_digit(digits[1])) digits.erase(0, 1);
  auto number = as_measurement(sign + digits);
  if (!number) return std::nullopt;
  return WrittenNumber{std::move(*number), unit};
}

// With or without 0x, and with at most 64 bits.
std::optional<WrittenNumber> read_hex_number(std::string_view written, Digits digits) {
  constexpr std::size_t digits_max = 16;
  written = text::trim(written);
  if (written.starts_with("0x") || written.starts_with("0X")) written.remove_prefix(2);
  std::uint64_t bits = 0;
  const auto [end, error] = std::from_chars(written.data(), written.data() + written.size(), bits, 16);
  if (error != std::errc{} || end != written.data() + written.size() || written.size() > digits_max)
    return std::nullopt;
  if (digits == Digits::hex) return WrittenNumber{fmt::format("{}", bits)};
  const std::size_t unused_bits = 4 * (digits_max - written.size());
  return WrittenNumber{fmt::format("{}", static_cast<std::int64_t>(bits << unused_bits) >> unused_bits)};
}

// Only a field that is surely a measurement is read leniently, since 0012 may be a card.
std::optional<WrittenNumber> read_field_number(const ValueRule& rule, std::string_view written) {
  if (rule.digits != Digits::decimal) return read_hex_number(written, rule.digits);
  if (auto number = as_measurement(written)) return WrittenNumber{std::move(*number)};
  if (!rule.scale.changes_numbers() && !names_a_unit(rule.name)) return std::nullopt;
  auto number = read_written_number(written);
  if (number && !number->unit.empty() && find_unit(rule.name, number->unit) == nullptr) return std::nullopt;
  return number;
}

// "-1" also stands for -1.0.
bool means_no_reading(const ValueRule& rule, const JsonField& field) {
  if (rule.no_reading.empty()) return false;
  const auto number = rule.kind == JsonKind::number ? read_field_number(rule, field.text) : std::nullopt;
  return std::ranges::any_of(rule.no_reading, [&](const std::string& word) {
    return word == field.text || (number && text::to_number<double>(word) == finite_double(number->json));
  });
}

// Rounding to 14 digits hides the noise of binary arithmetic, by which 0.1 * 3 is not 0.3.
std::optional<std::string> scaled_number(std::string_view number, const Scale& scale) {
  constexpr double digits = 14, decimals_max = 20;
  if (!scale.changes_numbers()) return std::string(number);
  const double product = finite_double(number).value_or(0) * scale.factor, exact = product + scale.offset;
  if (!std::isfinite(exact)) return std::nullopt;
  if (exact == 0) return "0";
  const double whole_digits = std::ceil(std::log10(std::max(std::abs(product), std::abs(scale.offset))));
  const int decimals = static_cast<int>(std::clamp(digits - whole_digits, 0.0, decimals_max));
  return fmt::format("{}", finite_double(fmt::format("{:.{}f}", exact, decimals)).value_or(exact));
}

// Whether the unit behind a number contradicts the line's own.
bool units_disagree(const Unit* written, const Unit& stated) {
  return written != nullptr && (written->factor != stated.factor || written->offset != stated.offset);
}

// Whether the line's `factor` or `offset` is the conversion from this unit, written out.
bool scale_converts(const Scale& scale, const Unit& unit) {
  constexpr double tolerance = 0.02;  // people write 0.55 for 5/9
  const auto is_near = [](double one, double other) { return std::abs(one / other - 1) < tolerance; };
  if (unit.factor != 1) return is_near(scale.factor, unit.factor);
  return unit.offset != 0 && is_near(scale.offset, unit.offset);
}

// From the scaled number to the field's unit.
std::optional<Unit> conversion_of(const ValueRule& rule, std::string_view stated, const Unit* written) {
  if (!stated.empty()) return find_source_unit(rule.name, stated, stated == rule.from.sample());
  return written == nullptr || scale_converts(rule.scale, *written) ? Unit{} : *written;
}

std::optional<std::string> converted_number(std::string number, const Unit& unit) {
  if (unit.is_stored_unit()) return number;
  const double converted = unit.convert(finite_double(number).value_or(0));
  return std::isfinite(converted) ? std::optional(fmt::format("{}", converted)) : std::nullopt;
}

Converted as_model_number(const ValueRule& rule, const JsonField& field, std::string_view unit) {
  const auto written = read_field_number(rule, field.text);
  if (!written) return {Misfit::wrong_kind};
  const Unit* const written_unit = written->unit.empty() ? nullptr : find_unit(rule.name, written->unit);
  if (unit.empty() && written_unit == nullptr && !rule.unit_field.empty()) return {Misfit::no_unit};
  const auto conversion = conversion_of(rule, unit, written_unit);
  if (!conversion) return {Misfit::unknown_unit};
  if (!unit.empty() && units_disagree(written_unit, *conversion)) return {Misfit::wrong_kind};
  auto number = scaled_number(written->json, rule.scale);
  if (number) number = converted_number(std::move(*number), *conversion);
  if (!number) return {Misfit::wrong_kind};
  if (rule.scale != Scale{}) {
    const double value = finite_double(*number).value_or(0);
    if (value < rule.scale.min || value > rule.scale.max) return {Misfit::out_of_range};
  }
  return {Misfit::none, std::move(*number)};
}

Converted as_model_flag(const ValueRule& rule, const JsonField& field) {
  if (has_word(field.text, rule.words)) return {Misfit::none, "true"};
  return has_word(field.text, rule.unsure) ? Converted{Misfit::not_in_map} : Converted{Misfit::none, "false"};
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

Converted as_model_type(const ValueRule& rule, const JsonField& field, std::string_view unit) {
  if (means_no_reading(rule, field)) return {Misfit::no_reading};
  if (!rule.words.empty()) return as_model_flag(rule, field);
  if (!rule.map.empty()) {
    const auto entry = std::ranges::find_if(rule.map, [&](const auto& one) { return one.first == field.text; });
    return entry == rule.map.end() ? Converted{Misfit::not_in_map} : Converted{Misfit::none, entry->second};
  }
  if (rule.kind == JsonKind::number) return as_model_number(rule, field, unit);
  std::optional<std::string> json;
  if (rule.kind == JsonKind::string)
    json = as_json_text(field);
  else if (rule.kind == JsonKind::boolean && (field.text == "true" || field.text == "false"))
    json = field.text;
  else if (!rule.kind || rule.kind == field.kind)
    json = field.raw;
  return json ? Converted{Misfit::none, std::move(*json)} : Converted{Misfit::wrong_kind};
}

}  // namespace edgelog::agent
