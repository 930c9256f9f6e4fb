#include "lake/values/exact_numbers.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "common/text/numbers.h"

namespace edgelog::lake {
namespace {

constexpr std::size_t digits_kept = 15;  // A double keeps so many of any number in its normal range.
constexpr double whole_max = 0x1p53;     // Up to here it keeps every whole number.

// Without sign, point and exponent, leading zeros, and zeros that end a fraction.
std::string significant_digits(std::string_view number) {
  number = number.substr(0, number.find_first_of("eE"));
  if (number.find('.') != std::string_view::npos) number = number.substr(0, number.find_last_not_of('0') + 1);
  std::string digits;
  for (const char c : number)
    if (text::is_digit(c) && (c != '0' || !digits.empty())) digits += c;
  return digits;
}

template <class... Format>
std::string printed(double value, Format... format) {
  std::array<char, 400> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value, format...).ptr};
}

}  // namespace

std::optional<double> exact_double(std::string_view number) {
  const auto value = text::to_number<double>(number);
  const auto is_exponent = [](char c) { return c == 'e' || c == 'E'; };
  if (!value || (number.size() <= digits_kept && std::ranges::none_of(number, is_exponent))) return value;
  std::string digits = significant_digits(number);
  if (digits.size() > 100) return std::nullopt;
  const int precision = std::max(0, static_cast<int>(digits.size()) - 1);
  const auto gives_digits = [&](const std::string& text) {
    std::string back = significant_digits(text);
    back.resize(std::max(back.size(), digits.size()), '0');
    return back == digits;
  };
  if (gives_digits(printed(*value, std::chars_format::scientific, precision))) return value;
  // The shortest digits that identify a double are not always its nearest ones. A whole number must have the nearest.
  const bool whole = number.find_first_of(".eE") == std::string_view::npos;
  return !whole && gives_digits(printed(*value, std::chars_format::scientific)) ? value : std::nullopt;
}

std::optional<std::int64_t> exact_long(std::string_view number) {
  if (const auto whole = text::to_number<std::int64_t>(number)) return whole;
  const auto value = exact_double(number);
  if (!value || *value <= -whole_max || *value >= whole_max) return std::nullopt;
  const auto whole = static_cast<std::int64_t>(*value);
  return static_cast<double>(whole) == *value ? std::optional(whole) : std::nullopt;
}

std::string plain_number(double number) { return number == 0 ? "0" : printed(number, std::chars_format::fixed); }

std::string plain_number(std::string_view number) {
  const auto value = exact_double(number);
  return value ? plain_number(*value) : std::string(number);
}

}  // namespace edgelog::lake
