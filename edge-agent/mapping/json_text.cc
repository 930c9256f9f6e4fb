#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {

std::string_view trim_payload(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  const std::size_t last = text.find_last_not_of(std::string_view(" \t\r\n\0", 5));
  if (last == std::string_view::npos) return {};
  const std::size_t begin = text.find_first_not_of(json_space);
  return text.substr(begin, last + 1 - begin);
}

bool is_one_value(std::string_view text) {
  JsonNesting nesting;
  for (std::size_t at = 0; at < text.size(); ++at) {
    nesting.step(text[at]);
    if (nesting.at_top()) return at > 0 && at + 1 == text.size();
  }
  return false;
}

std::vector<std::string_view> elements_of(std::string_view list, std::size_t count_max) {
  std::vector<std::string_view> elements;
  JsonNesting nesting;
  for (std::size_t begin = 1, at = 1; at < list.size() && elements.size() < count_max; ++at) {
    if (at + 1 == list.size() || (nesting.at_top() && list[at] == ',')) {
      if (const auto element = trim_payload(list.substr(begin, at - begin)); !element.empty())
        elements.push_back(element);
      begin = at + 1;
    }
    nesting.step(list[at]);
  }
  return elements;
}

std::vector<std::string_view> member_names(std::string_view object) {
  std::vector<std::string_view> names;
  JsonNesting nesting;
  for (std::size_t begin = 0, end = 0, at = 0; at < object.size(); ++at) {
    const bool was_in_string = nesting.in_string;
    nesting.step(object[at]);
    if (nesting.in_string && !was_in_string) begin = at + 1;
    if (was_in_string && !nesting.in_string) end = at;
    if (object[at] == ':' && nesting.depth == 1 && !nesting.in_string)
      names.push_back(object.substr(begin, end - begin));
  }
  return names;
}

void join_lines(std::string& json) {
  if (json.find('\n') == std::string::npos && json.find('\r') == std::string::npos) return;
  JsonNesting nesting;
  std::size_t kept = 0;
  for (const char c : json) {
    nesting.step(c);
    if (nesting.in_string || json_space.find(c) == std::string_view::npos) json[kept++] = c;
  }
  json.resize(kept);
}

std::string dotted_path(std::string_view path) {
  std::string dotted;
  for (const char c : path)
    if (c != ']') dotted += c == '[' ? '.' : c;
  return dotted;
}

}  // namespace edgelog::agent
