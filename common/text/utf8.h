#pragma once
// UTF-8 as RFC 3629 defines it: no overlong forms, no surrogates, nothing above U+10FFFF.
#include <cstddef>
#include <string>
#include <string_view>

namespace edgelog::text {

// How many bytes from the start are valid UTF-8: text.size() if all of them are.
std::size_t valid_utf8(std::string_view text);
inline bool is_utf8(std::string_view text) { return valid_utf8(text) == text.size(); }
std::size_t count_characters(std::string_view utf8);
// Takes the first character off text that is valid UTF-8 and not empty.
char32_t take_character(std::string_view& utf8);
// Also encodes a surrogate, as three bytes that valid_utf8() refuses.
void append_utf8(std::string& to, char32_t character);

// Without the ASCII spaces, tabs, no-break spaces and NULs around it.
std::string_view trim(std::string_view utf8);
std::string_view trim_end(std::string_view utf8);

}  // namespace edgelog::text
