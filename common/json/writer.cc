#include "common/json/writer.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/utf8.h"

namespace edgelog::json {
namespace {

void append_escaped(std::string& out, std::string_view utf8) {
  std::size_t written = 0;
  for (std::size_t at = 0; at < utf8.size(); ++at) {
    const auto byte = static_cast<unsigned char>(utf8[at]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(utf8, written, at - written);
    out += byte < 0x20 ? fmt::format("\\u{:04x}", byte) : std::string{'\\', utf8[at]};
    written = at + 1;
  }
  out.append(utf8, written);
}

}  // namespace

void append_string(std::string& out, std::string_view value) {
  out += '"';
  const auto is_plain = [](char c) { return static_cast<signed char>(c) >= ' ' && c != '"' && c != '\\'; };
  const auto plain = static_cast<std::size_t>(std::ranges::find_if_not(value, is_plain) - value.begin());
  out.append(value.data(), plain);
  value.remove_prefix(plain);
  while (!value.empty()) {
    const std::size_t valid = text::valid_utf8(value);
    append_escaped(out, value.substr(0, valid));
    if (valid == value.size()) break;
    out += "\\ufffd";
    value.remove_prefix(valid + 1);
  }
  out += '"';
}

std::string quoted(std::string_view value) {
  std::string out;
  append_string(out, value);
  return out;
}

}  // namespace edgelog::json
