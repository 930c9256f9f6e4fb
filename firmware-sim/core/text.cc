#include "firmware-sim/core/text.h"

#include "common/base/hash.h"
#include "common/json/writer.h"
#include "common/text/utf8.h"

namespace edgelog::firmware {
namespace {

// MQTT 5, 1.5.4 and 4.7.1: a server may end a connection for control characters and noncharacters; Mosquitto does.
bool may_be_in_topic(char32_t c) {
  const bool control = c < 0x20 || (c >= 0x7f && c < 0xa0);
  const bool noncharacter = (c >= 0xfdd0 && c <= 0xfdef) || (c & 0xfffe) == 0xfffe;
  return !control && !noncharacter && c != '/' && c != '+' && c != '#';
}

}  // namespace

void append_literal(std::string& to, std::string_view name, std::string_view literal) {
  if (!to.empty()) to += ',';
  json::append_string(to, name);
  to += ':';
  to += literal;
}

void append_field(std::string& to, std::string_view name, std::string_view text) {
  append_literal(to, name, {});
  json::append_string(to, text);
}

std::string topic_level(std::string_view name) {
  std::string level;
  while (!name.empty()) {
    const std::string_view before = name;
    const char32_t c = text::take_character(name);
    if (may_be_in_topic(c))
      level += before.substr(0, before.size() - name.size());
    else
      level += '_';
  }
  return level;
}

std::uint64_t name_part(std::string_view name, std::uint64_t parts) { return (fnv1a(name) >> 24) % parts; }

}  // namespace edgelog::firmware
