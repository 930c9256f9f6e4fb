#include "common/text/utf8.h"

#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>

namespace edgelog::text {
namespace {

constexpr std::array<std::string_view, 2> wide_spaces{"\xc2\xa0", "\xe2\x80\xaf"};  // U+00A0, U+202F

bool is_space(char c) { return c == ' ' || c == '\t' || c == '\0' || c == '\r' || c == '\n'; }

// Returns the bytes of the character at the front of `text`; 0 if it is none.
std::size_t read_character(std::string_view text, utf8proc_int32_t& character) {
  const utf8proc_ssize_t bytes = utf8proc_iterate(reinterpret_cast<const utf8proc_uint8_t*>(text.data()),
                                                  std::ssize(text.substr(0, 4)), &character);
  return bytes > 0 ? static_cast<std::size_t>(bytes) : 0;
}

}  // namespace

std::size_t valid_utf8(std::string_view text) {
  std::size_t at = 0;
  while (at < text.size()) {
    std::uint64_t eight = 0;
    while (at + sizeof eight <= text.size()) {  // most text is ASCII
      std::memcpy(&eight, text.data() + at, sizeof eight);
      if ((eight & 0x8080808080808080u) != 0) break;
      at += sizeof eight;
    }
    if (at == text.size()) break;
    utf8proc_int32_t character = 0;
    const std::size_t bytes = (text[at] & 0x80) == 0 ? 1 : read_character(text.substr(at), character);
    if (bytes == 0) return at;
    at += bytes;
  }
  return at;
}

std::size_t count_characters(std::string_view utf8) {
  return static_cast<std::size_t>(
      std::count_if(utf8.begin(), utf8.end(), [](char c) { return (static_cast<std::uint8_t>(c) & 0xc0u) != 0x80; }));
}

char32_t take_character(std::string_view& utf8) {
  utf8proc_int32_t character = 0;
  const std::size_t bytes = read_character(utf8, character);
  if (bytes == 0) character = static_cast<std::uint8_t>(utf8.front());
  utf8.remove_prefix(std::max<std::size_t>(bytes, 1));
  return static_cast<char32_t>(character);
}

void append_utf8(std::string& to, char32_t character) {
  std::array<utf8proc_uint8_t, 4> bytes{};
  const utf8proc_ssize_t count = utf8proc_encode_char(static_cast<utf8proc_int32_t>(character), bytes.data());
  to.append(reinterpret_cast<const char*>(bytes.data()), static_cast<std::size_t>(count));
}

std::string_view trim_end(std::string_view text) {
  while (!text.empty()) {
    if (is_space(text.back())) {
      text.remove_suffix(1);
      continue;
    }
    const auto* wide =
        std::find_if(wide_spaces.begin(), wide_spaces.end(), [&](std::string_view s) { return text.ends_with(s); });
    if (wide == wide_spaces.end()) break;
    text.remove_suffix(wide->size());
  }
  return text;
}

std::string_view trim(std::string_view text) {
  while (!text.empty()) {
    if (is_space(text.front())) {
      text.remove_prefix(1);
      continue;
    }
    const auto* wide =
        std::find_if(wide_spaces.begin(), wide_spaces.end(), [&](std::string_view s) { return text.starts_with(s); });
    if (wide == wide_spaces.end()) break;
    text.remove_prefix(wide->size());
  }
  return trim_end(text);
}

}  // namespace edgelog::text
