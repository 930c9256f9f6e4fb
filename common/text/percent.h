#pragma once
// Percent-encoding (RFC 3986). strings.h has the decoder.
#include <string>
#include <string_view>

namespace edgelog::text {

constexpr bool is_visible_ascii(char c) { return c > ' ' && c < 0x7f; }

// Writes each byte as %XX, unless `stays(byte)`.
template <class Stays>
std::string percent_encoded(std::string_view bytes, Stays stays) {
  constexpr std::string_view hex_digit = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (stays(c))
      encoded += c;
    else
      encoded += {'%', hex_digit[byte / 16U], hex_digit[byte % 16U]};
  }
  return encoded;
}

}  // namespace edgelog::text
