#include "edge-agent/mapping/mapping_secrets.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "common/text/numbers.h"
#include "common/text/printable.h"
#include "common/text/secrets.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/gap_record.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/mapping_lists.h"

namespace edgelog::agent {
namespace {

using text::ascii_lower, text::common_secrets, text::field_pattern, text::fits_pattern;

constexpr std::string_view binary_field = "base64";  // The HTTP input turns a binary body into this field.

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

// Enough of it to tell a GPIO's pin from a PIN.
std::string_view beginning_of_value(std::string_view json) {
  constexpr std::size_t bytes_max = 32;
  json = json.substr(std::min(json.find_first_not_of(json_space), json.size()), bytes_max);
  return trim_payload(json.substr(0, end_of_member(json, 0)));
}

bool is_name_character(char c) {
  return text::is_digit(c) || c == '_' || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
}

template <class Test>
bool remove_members(std::string_view json, std::string& out, Test is_unwanted) {
  if (trim_payload(json).substr(0, 1).find_first_of("{[") != 0) return false;
  out.clear();
  std::size_t copied = 0;
  for (std::size_t at = json.find('"'); at != std::string_view::npos; at = json.find('"', at)) {
    const std::size_t begin = at;
    at = behind_string(json, at);
    const std::size_t colon = json.find_first_not_of(json_space, at);
    if (colon == std::string_view::npos || json[colon] != ':') continue;
    std::string_view name = json.substr(begin + 1, at - begin - 2);
    text::skip(name, '@');  // an attribute of XML
    if (!is_unwanted(name, text::is_pin_name(name) ? beginning_of_value(json.substr(colon + 1)) : "")) continue;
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

// An escape such as \n or %22 may be glued to the front of a name.
bool ends_with_secret(const Mapping& mapping, std::string_view word) {
  const auto ends_it = [&](std::string_view secret) {
    return fits_pattern('*' + std::string(field_pattern(secret)), word);
  };
  if (word.empty()) return false;
  return (text::has_secret_stem(word) && std::ranges::any_of(common_secrets, ends_it)) ||
         std::ranges::any_of(mapping.secrets, ends_it);
}

// Whether the word from `begin` to `end` is `token`, or a `pin` before four digits. It may follow \n or %22.
bool is_whole_secret(std::string_view shown, std::size_t begin, std::size_t end) {
  constexpr std::size_t value_bytes_max = 24;
  const char before = begin == 0 ? ' ' : shown[begin - 1];
  begin = std::min(end, begin + (before == '%' ? 2 : before == '\\' ? 1 : 0));
  const std::string_view word = shown.substr(begin, end - begin), rest = shown.substr(end, value_bytes_max);
  if (!text::is_pin_name(word)) return text::is_token_name(word);
  return std::ranges::count_if(rest.substr(0, rest.find_first_of(",&}", 1)), text::is_digit) >= 4;
}

}  // namespace

void LeftOutSecrets::add(std::string_view name) {
  constexpr std::size_t names_max = 10, name_bytes_max = 64;
  if (names_.size() < names_max && name.size() <= name_bytes_max && text::is_common_secret(name))
    names_.insert(text::printable(name));
}

std::string LeftOutSecrets::advice(const Mapping& mapping) const {
  std::vector<std::string_view> names;
  for (const std::string& name : names_)
    if (is_secret(mapping, name)) names.emplace_back(name);
  if (names.empty()) return {};
  return fmt::format("left out as secrets: {}; to store one, name it in a rule (docs/connect/own-mapping.md)",
                     fmt::join(names, ", "));
}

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

std::string_view secret_level(const std::vector<std::string>& secrets, std::string_view topic) {
  while (!secrets.empty() && !topic.empty()) {
    const std::string_view level = text::take_until(topic, '/');
    // A pattern that ends with a slash names only levels.
    const auto fits = [&](std::string_view one) {
      return fits_pattern(one.ends_with('/') ? one.substr(0, one.size() - 1) : one, level);
    };
    if (std::ranges::any_of(secrets, fits)) return level;
  }
  return {};
}

bool is_secret(const Mapping& mapping, std::string_view field) {
  return (text::is_common_secret(field) && std::ranges::count(mapping.asked_secrets, field) == 0) ||
         is_secret_field(mapping.secrets, field);
}

bool is_secret(const Mapping& mapping, std::string_view field, std::string_view value) {
  return text::is_gpio_pin(field, value) ? is_secret_field(mapping.secrets, field) : is_secret(mapping, field);
}

bool any_is_secret(const Mapping& mapping, const std::vector<std::string>& fields) {
  return std::ranges::any_of(fields, [&](const std::string& field) { return is_secret(mapping, field); });
}

bool remove_secrets(const Mapping& mapping, std::string_view json, std::string& out, LeftOutSecrets* told) {
  return remove_members(json, out, [&](std::string_view name, std::string_view value) {
    if (!is_secret(mapping, name, value)) return false;
    if (told != nullptr) told->add(name);
    return true;
  });
}

bool remove_unread_secrets(const Mapping& mapping, std::string_view json, std::string& out) {
  return remove_members(json, out, [&](std::string_view name, std::string_view value) {
    return is_secret(mapping, name, value) || (name == binary_field && !mapping.secrets.empty());
  });
}

Bytes before_secrets(const Mapping& mapping, Bytes payload) {
  const std::string_view shown = as_text(payload).substr(0, dead_letter_payload_max);
  const bool hides_binary = !mapping.secrets.empty();
  std::size_t at = 0;
  while (at < shown.size()) {
    const auto byte = static_cast<unsigned char>(shown[at]);
    if (hides_binary && byte < ' ' && json_space.find(shown[at]) == std::string_view::npos) break;
    std::size_t end = at;
    while (end < shown.size() && is_name_character(shown[end])) ++end;
    const std::string_view word = shown.substr(at, end - at);
    if ((hides_binary && word == binary_field) || ends_with_secret(mapping, word) || is_whole_secret(shown, at, end))
      break;
    at = std::max(end, at + 1);
  }
  return payload.first(at);
}

void find_asked_secrets(Mapping& mapping) {
  for (TopicRule& rule : mapping.topics) {
    std::vector<std::string> paths = message_fields(mapping, rule);
    std::ranges::copy(event_fields(rule), std::back_inserter(paths));
    for (const EventRule& event : rule.events) std::ranges::copy(event.unless, std::back_inserter(paths));
    for (const std::string& path : paths) {
      const std::vector<std::string> names = text::split(dotted_path(path), '.');
      const std::size_t before = mapping.asked_secrets.size();
      if (!path.starts_with("topic."))
        std::ranges::copy_if(names, std::back_inserter(mapping.asked_secrets), text::is_common_secret);
      if (mapping.asked_secrets.size() > before && names.size() > 1) mapping.asked_secrets.push_back(dotted_path(path));
    }
  }
  for (TopicRule& rule : mapping.topics)
    for (EventRule& event : rule.events) event.asked_secrets = mapping.asked_secrets;
}

}  // namespace edgelog::agent
