#include "connect/core/fit.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <limits>
#include <string>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/utf8.h"
#include "connect/core/interval.h"

namespace edgelog::connect {
namespace {

using text::is_digit;

// Strings must follow JSON's grammar too before they go to a numeric column. It forbids leading zeros, which mark an
// identifier: the card "0001001" is not the card 1001.
bool is_number(std::string_view text) { return text::is_json_number(text); }

// The digits between leading and trailing zeros, without the point: what a double has to keep.
struct Digits {
  std::array<char, 17> text{};
  std::size_t count = 0;
  bool too_many = false;
};
Digits significant(std::string_view number) {
  Digits digits;
  std::size_t zeros = 0;
  for (const char c : number) {
    if (c == 'e' || c == 'E') break;
    if (!is_digit(c)) continue;
    if (c == '0') {
      if (digits.count > 0) ++zeros;
      continue;
    }
    if (digits.count + zeros + 1 > digits.text.size()) {
      digits.too_many = true;
      break;
    }
    for (; zeros > 0; --zeros) digits.text[digits.count++] = '0';
    digits.text[digits.count++] = c;
  }
  return digits;
}

template <class T>
bool keeps_digits(std::string_view number) {
  T value = 0;
  if (std::from_chars(number.data(), number.data() + number.size(), value).ec != std::errc{}) return false;
  const Digits digits = significant(number);
  if (digits.too_many) return false;
  if (digits.count <= std::numeric_limits<T>::digits10) return true;
  std::array<char, 32> written{};
  const auto end = std::to_chars(written.data(), written.data() + written.size(), value, std::chars_format::scientific,
                                 static_cast<int>(digits.count) - 1);
  const Digits kept = significant({written.data(), static_cast<std::size_t>(end.ptr - written.data())});
  return kept.count == digits.count && kept.text == digits.text;
}

// A number as 0.DIGITS times ten to the power of `whole`. Zero has no digits.
struct Decimal {
  std::string digits;
  std::int64_t whole = 0;
  std::int64_t places() const { return std::ssize(digits) - whole; }
};
Decimal decimal_of(std::string_view number) {
  if (number.starts_with('-')) number.remove_prefix(1);
  const std::size_t e = std::min(number.find_first_of("eE"), number.size());
  std::string_view exponent = number.substr(std::min(e + 1, number.size()));
  if (exponent.starts_with('+')) exponent.remove_prefix(1);
  std::string digits(number.substr(0, e));
  const std::size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  const std::size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return {};
  return {digits.substr(first, digits.find_last_not_of('0') + 1 - first),
          static_cast<std::int64_t>(point) - static_cast<std::int64_t>(first) + number_in<std::int32_t>(exponent)};
}

// Some programs write a double with more digits than it needs, up to its exact value.
bool is_long_form_of_double(std::string_view number) {
  constexpr std::size_t digits_max = 767;  // of any double's exact value
  const Decimal written = decimal_of(number);
  double value = 0;
  if (written.digits.empty() || written.places() <= 0 || written.digits.size() > digits_max ||
      std::from_chars(number.data(), number.data() + number.size(), value).ec != std::errc{})
    return false;
  std::array<char, digits_max + 16> text{};
  const auto end = std::to_chars(text.data(), text.data() + text.size(), value, std::chars_format::scientific,
                                 static_cast<int>(written.digits.size()) - 1);
  return decimal_of({text.data(), end.ptr}).digits == written.digits;
}

bool overflows(const Column& column, std::string_view number) {
  if (column.precision == 0) return false;
  const auto [digits, whole] = decimal_of(number);
  const int whole_max = column.precision - column.scale.value_or(0);
  if (digits.empty() || whole < whole_max) return false;
  // 999.95 is rounded up to 1000.0.
  return whole > whole_max || digits >= std::string(static_cast<std::size_t>(column.precision), '9') + '5';
}

template <class T>
bool in_range(std::string_view text) {
  T value{};
  return std::from_chars(text.data(), text.data() + text.size(), value).ec == std::errc{};
}

// "21.0" is the integer 21; a column of integers takes it without its zeros.
std::string_view without_zero_fraction(std::string_view number) {
  const std::size_t point = number.find('.');
  if (point == std::string_view::npos || number.find_first_not_of('0', point + 1) != std::string_view::npos)
    return number;
  return number.substr(0, point);
}

std::optional<std::string_view> fit_number(const Column& column, const Value& value) {
  if (value.kind != Json::number && (value.kind != Json::string || !is_number(value.text))) return std::nullopt;
  const std::string_view whole = without_zero_fraction(value.text);
  switch (column.type) {
    case Type::int16: return text::to_number<std::int16_t>(whole) ? std::optional(whole) : std::nullopt;
    case Type::int32: return text::to_number<std::int32_t>(whole) ? std::optional(whole) : std::nullopt;
    case Type::int64: return text::to_number<std::int64_t>(whole) ? std::optional(whole) : std::nullopt;
    case Type::float32: return in_range<float>(value.text) ? std::optional(value.text) : std::nullopt;
    case Type::float64: {
      // A fraction is a measurement and may be rounded. A long whole number may be an identifier.
      const bool fits =
          double_keeps(value.text) || (in_range<double>(value.text) && decimal_of(value.text).places() > 0);
      return fits ? std::optional(value.text) : std::nullopt;
    }
    case Type::number:
      return text::to_number<std::int64_t>(whole) ? std::optional(whole)
             : double_keeps(value.text)           ? std::optional(value.text)
                                                  : std::nullopt;
    default: return overflows(column, value.text) ? std::nullopt : std::optional(value.text);
  }
}

// SQLite would store "007", " 7", "+7" and "7e0" as 7: https://www.sqlite.org/datatype3.html, 3.
bool changes_as_number(std::string_view text) {
  constexpr std::string_view space = " \t\n\v\f\r";
  if (std::to_string(number_in<std::int64_t>(text)) == text) return false;
  text.remove_prefix(std::min(text.find_first_not_of(space), text.size()));
  text = text.substr(0, text.find_last_not_of(space) + 1);
  if (text.starts_with('+') || text.starts_with('-')) text.remove_prefix(1);
  if (text.empty() || (!is_digit(text.front()) && text.front() != '.')) return false;
  double value = 0;
  return std::from_chars(text.data(), text.data() + text.size(), value).ptr == text.data() + text.size();
}

std::optional<std::string_view> fit_number_or_text(const Value& value) {
  if (value.kind == Json::number) return fit_number({"", Type::number}, value);
  return changes_as_number(value.text) ? std::nullopt : std::optional(value.text);
}

std::optional<std::string_view> fit_boolean(const Value& value) {
  if (value.text == "true" || value.text == "1") return "true";
  if (value.text == "false" || value.text == "0") return "false";
  return std::nullopt;
}

// The digits after the point in a time or an amount of money, without trailing zeros.
std::int64_t fraction_places(std::string_view text) {
  const std::size_t point = text.find('.');
  if (point == std::string_view::npos) return 0;
  const std::string_view fraction = text.substr(point + 1, text.find_first_not_of("0123456789", point + 1) - point - 1);
  return static_cast<std::int64_t>(fraction.find_last_not_of('0') + 1);
}

// The database would drop a date or a zone, and replace "now".
std::optional<std::string_view> fit_time_of_day(const Value& value) {
  const bool plain = value.text.find_first_not_of("0123456789:. AaPpMm") == std::string_view::npos;
  return plain ? std::optional(value.text) : std::nullopt;
}

// The database would drop a date, and replace "now".
std::optional<std::string_view> fit_time_with_zone(const Value& value) {
  const std::string_view text = value.text;
  const bool has_date = std::ranges::count(text, '-') > 1 || text.find('/') != std::string_view::npos;
  return has_date || std::ranges::none_of(text, is_digit) ? std::nullopt : std::optional(text);
}

std::optional<std::string_view> fit_text(const Column& column, const Value& value) {
  if (column.characters_max == 0) return value.text;
  const std::size_t length = column.counts_bytes ? value.text.size() : text::count_characters(value.text);
  return length > static_cast<std::size_t>(column.characters_max) ? std::nullopt : std::optional(value.text);
}

std::optional<std::string_view> fit_time(Type type, const Value& value) {
  if (value.kind != Json::string) return std::nullopt;
  const auto parts = text::parse_iso8601(value.text);
  if (!parts) return std::nullopt;
  // The database would round, shift or refuse these.
  const std::int64_t offset_hours = parts->offset_minutes.value_or(0) / 60;
  if (parts->date.year < 1 || parts->hour > 23 || parts->second > 59 || fraction_places(value.text) > 6 ||
      offset_hours < -14 || offset_hours > 14 || value.text.find(',') != std::string_view::npos)
    return std::nullopt;
  // A column without a zone would drop the one that is written; a date would drop the time.
  if (type == Type::timestamp && parts->offset_minutes) return std::nullopt;
  if (type == Type::date && parts->has_time) return std::nullopt;
  return value.text;
}

bool is_uuid(std::string_view text) {
  if (text.size() != 36) return false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool dash = i == 8 || i == 13 || i == 18 || i == 23;
    const char c = text[i];
    if (dash ? c != '-' : !(is_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'))) return false;
  }
  return true;
}

std::optional<std::string_view> fit_type(const Column& column, const Value& value) {
  switch (column.type) {
    case Type::boolean: return fit_boolean(value);
    case Type::text: return fit_text(column, value);
    case Type::json: return value.raw;
    case Type::timestamptz:
    case Type::timestamp:
    case Type::date: return fit_time(column.type, value);
    case Type::uuid:
      return value.kind == Json::string && is_uuid(value.text) ? std::optional(value.text) : std::nullopt;
    case Type::time: return fit_time_of_day(value);
    case Type::timetz: return fit_time_with_zone(value);
    case Type::number_or_text: return fit_number_or_text(value);
    case Type::interval:
    case Type::money:
    case Type::range:
    case Type::any:
    case Type::other: return value.text;
    default: return fit_number(column, value);
  }
}

}  // namespace

bool double_keeps(std::string_view number) { return keeps_digits<double>(number) || is_long_form_of_double(number); }

bool is_rounded(const Column& column, const Value& value) {
  if (column.type == Type::float32) return !keeps_digits<float>(value.text);
  if (column.type == Type::float64)
    return value.text.size() > std::numeric_limits<double>::digits10 && !double_keeps(value.text);
  if (!column.scale) return false;
  if (column.type == Type::interval) return !interval_keeps(column, value.text);
  if (column.type != Type::numeric) return fraction_places(value.text) > *column.scale;
  if (!is_number(value.text)) return false;
  const Decimal number = decimal_of(value.text);
  return !number.digits.empty() && number.places() > *column.scale;
}

bool hides_kind(const Column& column, const Value& value) {
  if (column.type == Type::boolean) return value.text == "1" || value.text == "0";
  const bool holds_numbers = column.type >= Type::int16 && column.type <= Type::numeric;
  const bool is_converted = value.kind == Json::string ? holds_numbers || column.type == Type::number
                                                       : value.kind == Json::number && column.type == Type::text;
  return is_converted && value.text.find_first_of(".eE") != std::string_view::npos && is_number(value.text);
}

bool is_special_value(Type type, std::string_view text) {
  if (type == Type::float32 || type == Type::float64 || type == Type::numeric)
    return text == "NaN" || text == "Infinity" || text == "-Infinity";
  if (type != Type::timestamptz && type != Type::timestamp && type != Type::date) return false;
  const std::size_t year_digits = text.find_first_not_of("0123456789");
  return text == "infinity" || text == "-infinity" || text.ends_with(" BC") ||
         (year_digits > 4 && year_digits < 8 && text[year_digits] == '-');
}

Type type_of(Json kind) {
  switch (kind) {
    case Json::number: return Type::float64;
    case Json::boolean: return Type::boolean;
    case Json::nested: return Type::json;
    default: return Type::text;
  }
}

std::optional<std::string_view> fit(const Column& column, const Value& value) {
  const auto text = fit_type(column, value);
  return text && column.holds != nullptr && !column.holds(column, *text) ? std::nullopt : text;
}

}  // namespace edgelog::connect
