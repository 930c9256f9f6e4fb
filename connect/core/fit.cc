#include "connect/core/fit.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <limits>

#include "common/text/iso8601.h"

namespace edgelog::connect {
namespace {

bool is_digit(char c) { return c >= '0' && c <= '9'; }

// The grammar of JSON's numbers, which strings must follow too before they go to a numeric column.
bool is_number(std::string_view text) {
  std::size_t at = 0;
  const auto digits = [&] {
    const std::size_t begin = at;
    while (at < text.size() && is_digit(text[at])) ++at;
    return at > begin;
  };
  if (at < text.size() && text[at] == '-') ++at;
  if (!digits()) return false;
  if (at < text.size() && text[at] == '.' && (++at, !digits())) return false;
  if (at < text.size() && (text[at] == 'e' || text[at] == 'E')) {
    ++at;
    if (at < text.size() && (text[at] == '-' || text[at] == '+')) ++at;
    if (!digits()) return false;
  }
  return at == text.size();
}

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
bool integer_fits(std::string_view text) {
  T value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size();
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
    case Type::int16: return integer_fits<std::int16_t>(whole) ? std::optional(whole) : std::nullopt;
    case Type::int32: return integer_fits<std::int32_t>(whole) ? std::optional(whole) : std::nullopt;
    case Type::int64: return integer_fits<std::int64_t>(whole) ? std::optional(whole) : std::nullopt;
    case Type::float32: return in_range<float>(value.text) ? std::optional(value.text) : std::nullopt;
    case Type::float64: return double_keeps(value.text) ? std::optional(value.text) : std::nullopt;
    default: return value.text;
  }
}

std::optional<std::string_view> fit_boolean(const Value& value) {
  if (value.text == "true" || value.text == "1") return "true";
  if (value.text == "false" || value.text == "0") return "false";
  return std::nullopt;
}

std::size_t characters(std::string_view utf8) {
  return static_cast<std::size_t>(std::count_if(utf8.begin(), utf8.end(), [](char c) { return (c & 0xc0) != 0x80; }));
}

std::optional<std::string_view> fit_time(Type type, const Value& value) {
  if (value.kind != Json::string) return std::nullopt;
  const auto parts = text::parse_iso8601(value.text);
  if (!parts) return std::nullopt;
  // The database would round, shift or refuse these.
  const std::int64_t offset_hours = parts->offset_minutes.value_or(0) / 60;
  if (parts->date.year < 1 || parts->hour > 23 || parts->second > 59 || parts->fraction.size() > 6 ||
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

}  // namespace

bool double_keeps(std::string_view number) {
  double value = 0;
  if (std::from_chars(number.data(), number.data() + number.size(), value).ec != std::errc{}) return false;
  const Digits digits = significant(number);
  if (digits.too_many) return false;
  if (digits.count <= std::numeric_limits<double>::digits10) return true;
  std::array<char, 32> written{};
  const auto end = std::to_chars(written.data(), written.data() + written.size(), value, std::chars_format::scientific,
                                 static_cast<int>(digits.count) - 1);
  const Digits kept = significant({written.data(), static_cast<std::size_t>(end.ptr - written.data())});
  return kept.count == digits.count && kept.text == digits.text;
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
  switch (column.type) {
    case Type::boolean: return fit_boolean(value);
    case Type::text:
      if (column.characters_max > 0 && characters(value.text) > static_cast<std::size_t>(column.characters_max))
        return std::nullopt;
      return value.text;
    case Type::json: return value.raw;
    case Type::timestamptz:
    case Type::timestamp:
    case Type::date: return fit_time(column.type, value);
    case Type::uuid:
      return value.kind == Json::string && is_uuid(value.text) ? std::optional(value.text) : std::nullopt;
    case Type::other: return value.text;
    default: return fit_number(column, value);
  }
}

}  // namespace edgelog::connect
