#pragma once
// A text file as people, Windows and spreadsheets save it: the same content in other bytes.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog {

struct Saved {
  std::string how;
  std::string bytes;
  bool may_be_refused = false;  // with a message that names the cause; what is read must still be right
};

inline std::string replaced(std::string text, std::string_view from, std::string_view to) {
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

// Of characters below U+0800, which is what the samples have.
inline std::string as_utf16(std::string_view utf8, bool little, bool mark) {
  std::string bytes;
  const auto put = [&](unsigned unit) {
    const char high = static_cast<char>(unit >> 8), low = static_cast<char>(unit & 0xff);
    bytes += little ? low : high;
    bytes += little ? high : low;
  };
  if (mark) put(0xfeff);
  for (std::size_t at = 0; at < utf8.size(); ++at) {
    const auto byte = static_cast<std::uint8_t>(utf8[at]);
    put(byte < 0x80 ? byte : (byte & 0x1fu) << 6 | (static_cast<std::uint8_t>(utf8[++at]) & 0x3fu));
  }
  return bytes;
}

// Latin-1, which Windows-1252 agrees with for letters.
inline std::string as_latin1(std::string_view utf8) {
  std::string bytes;
  for (std::size_t at = 0; at < utf8.size(); ++at) {
    const auto byte = static_cast<std::uint8_t>(utf8[at]);
    bytes += byte < 0x80 ? utf8[at]
                         : static_cast<char>((byte & 0x1fu) << 6 | (static_cast<std::uint8_t>(utf8[++at]) & 0x3fu));
  }
  return bytes;
}

// `utf8` has "\n" as line ends and at least one letter that is not ASCII.
inline std::vector<Saved> saved_in_every_way(const std::string& utf8) {
  const std::string bare = utf8.substr(0, utf8.find_last_not_of('\n') + 1);
  return {{"as it is", utf8, false},
          {"byte-order mark", "\xef\xbb\xbf" + utf8, false},
          {"UTF-16 LE", as_utf16(utf8, true, true), false},
          {"UTF-16 BE", as_utf16(utf8, false, true), false},
          {"Windows-1252", as_latin1(utf8), true},
          {"CRLF", replaced(utf8, "\n", "\r\n"), false},
          {"CR", replaced(utf8, "\n", "\r"), false},
          {"CRLF in UTF-16", as_utf16(replaced(utf8, "\n", "\r\n"), true, true), false},
          {"no last line end", bare, false},
          {"blank lines behind", utf8 + "\n\r\n  \n", false},
          {"trailing spaces", replaced(utf8, "\n", "  \n"), false},
          {"NULs behind", utf8 + std::string(512, '\0'), false}};
}

}  // namespace edgelog
