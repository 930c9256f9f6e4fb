#include "common/text/strings.h"

#include <charconv>

namespace edgelog::text {
namespace {

// Whether `digits` begins with two hexadecimal digits.
bool read_hex_byte(std::string_view digits, unsigned char& byte) {
  return digits.size() >= 2 && std::from_chars(digits.data(), digits.data() + 2, byte, 16).ptr == digits.data() + 2;
}

}  // namespace

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> pieces;
  while (!text.empty())
    if (const std::string_view piece = take_until(text, separator); !piece.empty()) pieces.emplace_back(piece);
  return pieces;
}

std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return out;
}

std::string upper_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return out;
}

std::string hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  for (const char c : bytes) out.append({digits[c >> 4 & 15], digits[c & 15]});
  return out;
}

std::optional<std::string> from_hex(std::string_view digits) {
  std::string bytes;
  for (unsigned char byte = 0; read_hex_byte(digits, byte); digits.remove_prefix(2)) bytes += static_cast<char>(byte);
  if (!digits.empty()) return std::nullopt;
  return bytes;
}

std::string percent_decoded(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    unsigned char byte = 0;
    const bool escape = text.front() == '%' && read_hex_byte(text.substr(1), byte);
    decoded += escape ? static_cast<char>(byte) : text.front() == '+' ? ' ' : text.front();
    text.remove_prefix(escape ? 3 : 1);
  }
  return decoded;
}

}  // namespace edgelog::text
