#include "edge-agent/mapping/mapping_secrets.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/secrets.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/gap_record.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

using text::ascii_lower, text::common_secrets, text::field_pattern, text::fits_pattern;

bool is_secret_field(const std::vector<std::string>& secrets, std::string_view name) {
  return std::ranges::any_of(secrets, [&](const std::string& one) { return fits_pattern(field_pattern(one), name); });
}

// Where the string that opens at `at` has ended.
std::size_t behind_string(std::string_view json, std::size_t at) {
  for (++at; at < json.size() && json[at] != '"';) at += json[at] == '\\' ? 2 : 1;
  return std::min(at + 1, json.size());
}

// The comma or bracket that ends the member whose value begins at `at`.
std::size_t end_of_member(std::string_view json, std::size_t at) {
  for (JsonNesting nesting; at < json.size(); nesting.step(json[at++]))
    if (nesting.at_top() && (json[at] == ',' || json[at] == '}' || json[at] == ']')) break;
  return at;
}

bool is_name_character(char c) {
  return text::is_digit(c) || c == '_' || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
}

}  // namespace

void add_common_secrets(std::vector<std::string>& secrets) {
  for (const char* name : common_secrets)
    if (std::ranges::find(secrets, name) == secrets.end()) secrets.emplace_back(name);
}

bool fits_any(const std::vector<std::string>& patterns, std::string_view text) {
  return std::ranges::any_of(patterns, [&](const std::string& pattern) { return fits_pattern(pattern, text); });
}

bool any_is_secret(const std::vector<std::string>& secrets, const std::vector<std::string>& names) {
  return std::ranges::any_of(names, [&](const std::string& name) { return is_secret_field(secrets, name); });
}

bool names_a_secret(const std::vector<std::string>& secrets, std::string_view topic) {
  while (!secrets.empty() && !topic.empty())
    if (fits_any(secrets, text::take_until(topic, '/'))) return true;
  return false;
}

bool remove_secrets(const std::vector<std::string>& secrets, std::string_view json, std::string& out) {
  if (secrets.empty() || trim_payload(json).substr(0, 1).find_first_of("{[") != 0) return false;
  out.clear();
  std::size_t copied = 0;
  for (std::size_t at = json.find('"'); at != std::string_view::npos; at = json.find('"', at)) {
    const std::size_t begin = at;
    at = behind_string(json, at);
    const std::size_t colon = json.find_first_not_of(json_space, at);
    if (colon == std::string_view::npos || json[colon] != ':') continue;
    std::string_view name = json.substr(begin + 1, at - begin - 2);
    text::skip(name, '@');  // an attribute of XML
    if (!is_secret_field(secrets, name)) continue;
    out += json.substr(copied, begin - copied);
    at = end_of_member(json, colon + 1);
    // One comma goes with the member: the one behind it, or else the one before it.
    if (at < json.size() && json[at] == ',')
      ++at;
    else if (const std::size_t last = out.find_last_not_of(json_space); last != std::string::npos && out[last] == ',')
      out.resize(last);
    copied = at;
  }
  if (copied > 0) out += json.substr(copied);
  return copied > 0;
}

Bytes before_secrets(const std::vector<std::string>& secrets, Bytes payload) {
  if (secrets.empty()) return payload;
  const std::string_view text = as_text(payload).substr(0, dead_letter_payload_max);
  // An escape such as \n or %22 may be glued to the front of a name.
  std::vector<std::string> endings;
  endings.reserve(secrets.size());
  for (const std::string& secret : secrets) endings.push_back('*' + std::string(field_pattern(secret)));
  std::size_t at = 0;
  while (at < text.size()) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte < ' ' && json_space.find(text[at]) == std::string_view::npos) break;
    std::size_t end = at;
    while (end < text.size() && is_name_character(text[end])) ++end;
    const std::string_view word = text.substr(at, end - at);
    // The HTTP input has turned a binary body into a field `base64`.
    if (word == "base64" || fits_any(endings, word)) break;
    at = std::max(end, at + 1);
  }
  return payload.first(at);
}

}  // namespace edgelog::agent
