#include "edge-agent/mapping/payload_charset.h"

#include "common/text/encoding.h"
#include "common/text/utf8.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/payload_xml.h"

namespace edgelog::agent {
namespace {

// In GBK, Big5 and Shift JIS, the second byte of a character may be a backslash. `rest` follows the first byte.
bool begins_with_stray_backslash(std::string_view rest) {
  if (rest.size() < 3 || rest.front() != '\\') return false;
  if (rest[1] == '"') return std::string_view(",}\r\n").find(rest[2]) != std::string_view::npos;
  return std::string_view("\\/bfnrtu").find(rest[1]) == std::string_view::npos;
}

}  // namespace

bool is_known_charset(const std::string& charset) { return static_cast<bool>(text::Encoding::named(charset)); }

std::string recoded(std::string_view text, const std::string& charset) {
  std::string utf8;
  if (auto encoding = text::Encoding::named(charset);
      encoding && encoding->decode(text, utf8) == text.size() && text::is_utf8(utf8))
    return utf8;
  utf8.clear();
  const bool is_json = trim_payload(text).find_first_of("{[") == 0;
  while (true) {
    const std::size_t valid = text::valid_utf8(text);
    utf8 += text.substr(0, valid);
    if (valid == text.size()) return utf8;
    text::append_utf8(utf8, static_cast<unsigned char>(text[valid]));
    text.remove_prefix(valid + 1);
    if (is_json && begins_with_stray_backslash(text)) utf8 += '\\';
  }
}

std::string_view recoded_xml_as_json(std::string_view xml, const std::string& charset, std::string_view list,
                                     std::string& json) {
  const std::string_view reason = xml_as_json(xml, list, json);
  if (reason.empty() || charset.empty() || text::is_utf8(xml)) return reason;
  return xml_as_json(recoded(xml, charset), list, json);
}

}  // namespace edgelog::agent
