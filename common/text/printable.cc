#include "common/text/printable.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "common/text/utf8.h"

namespace edgelog::text {
namespace {

bool steers_terminal(char32_t c) {
  return c < 0x20 || (c >= 0x7f && c <= 0x9f) || (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}

bool is_plain_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= ' ' && c <= '~'; });
}

std::string escape_for_json(std::uint32_t c) {
  return c < 0x20 ? " " : fmt::format("\\u{:04x}", c);  // in JSON, these can only be white space
}

std::string escape_for_people(std::uint32_t c) {
  if (c == '\n') return "\\n";
  if (c == '\t') return "\\t";
  return c < 0x80 ? fmt::format("\\x{:02x}", c) : escape_for_json(c);
}

std::string escaped(std::string_view rest, std::string (*escape)(std::uint32_t)) {
  if (is_plain_ascii(rest)) return std::string(rest);
  std::string out;
  while (!rest.empty()) {
    std::string_view valid = rest.substr(0, valid_utf8(rest));
    if (valid.empty()) out += fmt::format("\\x{:02x}", static_cast<unsigned char>(rest[0]));
    rest.remove_prefix(std::max<std::size_t>(1, valid.size()));
    while (!valid.empty()) {
      if (const char32_t c = take_character(valid); steers_terminal(c))
        out += escape(c);
      else
        append_utf8(out, c);
    }
  }
  return out;
}

}  // namespace

std::string printable(std::string_view text) { return escaped(text, escape_for_people); }

std::string printable_json(std::string_view json) { return escaped(json, escape_for_json); }

}  // namespace edgelog::text
