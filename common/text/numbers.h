#pragma once
// Decimal numbers in text, without regard to the locale. Inline, because they run for each field of an event.
#include <charconv>
#include <cstddef>
#include <optional>
#include <string_view>

namespace edgelog::text {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }

// Nothing unless all of `text` is a number that fits T.
template <class T>
std::optional<T> to_number(std::string_view text) {
  T value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

// The number that `text` begins with, or `value` if there is none.
template <class T>
T number_in(std::string_view text, T value = {}) {
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

// The grammar of RFC 8259. With `leading_zeros`, 007 is a number too.
inline bool is_json_number(std::string_view text, bool leading_zeros = false) {
  std::size_t at = 0;
  const auto take = [&](char one, char other) {
    const bool found = at < text.size() && (text[at] == one || text[at] == other);
    at += found ? 1 : 0;
    return found;
  };
  const auto digits = [&] {
    const std::size_t begin = at;
    while (at < text.size() && is_digit(text[at])) ++at;
    return at - begin;
  };
  take('-', '-');
  const std::size_t whole = digits();
  if (whole == 0 || (whole > 1 && !leading_zeros && text[at - whole] == '0')) return false;
  if (take('.', '.') && digits() == 0) return false;
  if (!take('e', 'E')) return at == text.size();
  take('+', '-');
  return digits() > 0 && at == text.size();
}

}  // namespace edgelog::text
