#pragma once
// The text of a device's message, which need not be UTF-8: terminals send people's names in their country's encoding.
// Pure.
#include <string>
#include <string_view>

namespace edgelog::agent {

inline constexpr std::string_view expected_charset = R"(a character set such as "gb18030" or "windows-1251")";

bool is_known_charset(const std::string& charset);

// The payload as valid UTF-8, with U+FFFD for what does not fit, so that an alarm still gets through. The first of
// these names its encoding: a byte-order mark, the `charset` of its input or mapping, the `label` of its transport, an
// XML declaration. Without any, it is UTF-8. The result points into `payload` or `buffer`.
std::string_view payload_text(std::string_view payload, const std::string& charset, std::string& buffer,
                              std::string_view label = {});

// Whether such a text has lost a character.
bool has_misfit(std::string_view text);

}  // namespace edgelog::agent
