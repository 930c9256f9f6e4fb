#pragma once
// Reads payloads whose text is not UTF-8, as terminals send the names of people. Pure.
#include <string>
#include <string_view>

namespace edgelog::agent {

inline constexpr std::string_view expected_charset = R"(a character set such as "gb18030" or "windows-1251")";

bool is_known_charset(const std::string& charset);

// Converts `text` from `charset` to UTF-8. If it does not fit that either, its valid UTF-8 is kept and every other byte
// is read as Latin-1, so that nothing is lost.
std::string recoded(std::string_view text, const std::string& charset);

// As xml_as_json(). If the document is not in the encoding that it declares, and `charset` is not empty, it is recoded.
std::string_view recoded_xml_as_json(std::string_view xml, const std::string& charset, std::string_view list,
                                     std::string& json);

}  // namespace edgelog::agent
