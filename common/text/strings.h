#pragma once
// Small operations on strings of bytes. Case is ASCII's, whatever the locale.
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::text {

// Takes the part before the first `separator` off `rest`, and the separator too. Without one, it takes everything.
constexpr std::string_view take_until(std::string_view& rest, char separator) {
  const std::string_view taken = rest.substr(0, rest.find(separator));
  rest.remove_prefix(taken.size() < rest.size() ? taken.size() + 1 : taken.size());
  return taken;
}

// Takes `c` off `rest` if that begins with it.
constexpr bool skip(std::string_view& rest, char c) {
  if (!rest.starts_with(c)) return false;
  rest.remove_prefix(1);
  return true;
}

// The pieces that are not empty.
std::vector<std::string> split(std::string_view text, char separator);
std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);

std::string hex(std::string_view bytes);  // in lower case
std::optional<std::string> from_hex(std::string_view digits);
// Of application/x-www-form-urlencoded: + is a space, and a % without two hexadecimal digits stands for itself.
std::string percent_decoded(std::string_view text);

}  // namespace edgelog::text
