#include "edge-agent/mapping/payload_charset.h"

#include "common/text/encoding.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "edge-agent/mapping/payload_xml.h"

namespace edgelog::agent {

bool is_known_charset(const std::string& charset) { return static_cast<bool>(text::Encoding::named(charset)); }

std::string_view payload_text(std::string_view payload, const std::string& charset, std::string& buffer,
                              std::string_view label) {
  std::string encoding = charset.empty() ? std::string(label) : charset;
  if (encoding.empty()) encoding = declared_xml_encoding(payload);
  const bool needs_no_table = encoding.empty() || text::lower_case(encoding) == "utf-8";
  if (needs_no_table && text::is_utf8(payload)) return payload;
  return buffer = text::decode(payload, encoding);
}

bool has_misfit(std::string_view text) { return text.find(text::replacement_character) != std::string_view::npos; }

}  // namespace edgelog::agent
