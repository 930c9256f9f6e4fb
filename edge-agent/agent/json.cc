#include "edge-agent/agent/json.h"

#include <algorithm>

#include "edge-agent/agent/json_text.h"

namespace edgelog::agent {
namespace {

bool digit(char c) { return c >= '0' && c <= '9'; }

// Skips digits from `at`; false if there is none.
bool digits(std::string_view text, std::size_t& at) {
  const std::size_t from = at;
  while (at < text.size() && digit(text[at])) ++at;
  return at > from;
}

// "nan", "-inf", "Infinity", "nan(ind)", "1.#QNAN": what C libraries print for what is no number.
bool is_no_number(std::string_view token) {
  if (!token.empty() && (token.front() == '-' || token.front() == '+')) token.remove_prefix(1);
  std::string lower(token.substr(0, 16));
  std::transform(lower.begin(), lower.end(), lower.begin(),
                 [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
  return lower == "nan" || lower.starts_with("nan(") || lower == "inf" || lower == "infinity" ||
         lower.starts_with("1.#");
}

}  // namespace

bool is_json_number(std::string_view text) {
  std::size_t at = 0;
  if (at < text.size() && text[at] == '-') ++at;
  const std::size_t whole = at;
  if (!digits(text, at)) return false;
  if (text[whole] == '0' && at > whole + 1) return false;
  if (at < text.size() && text[at] == '.') {
    ++at;
    if (!digits(text, at)) return false;
  }
  if (at < text.size() && (text[at] == 'e' || text[at] == 'E')) {
    ++at;
    if (at < text.size() && (text[at] == '+' || text[at] == '-')) ++at;
    if (!digits(text, at)) return false;
  }
  return at == text.size();
}

const JsonField* JsonObject::find(std::string_view name) const {
  for (const JsonField& field : fields)
    if (field.name == name) return &field;
  if (name.find('[') != std::string_view::npos) return find(dotted_path(name));
  return outer == nullptr ? nullptr : outer->find(name);
}

bool replace_missing_values(std::string_view json, std::string& out) {
  constexpr std::string_view structure = "{}[]:,\" \t\r\n";
  bool replaced = false;
  char before = 0;  // the last character that is neither space nor part of a value
  out.clear();
  for (std::size_t at = 0; at < json.size();) {
    const char c = json[at];
    std::size_t end = at + 1;
    if (c == '"') {
      while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
      end = std::min(end + 1, json.size());
    } else if (structure.find(c) == std::string_view::npos) {
      end = std::min(json.find_first_of(structure, at), json.size());
    }
    const std::string_view token = json.substr(at, end - at);
    const bool missing = before == ':' && (c == ',' || c == '}');
    const bool no_number = is_no_number(token);
    replaced = replaced || missing || no_number;
    out.append(missing ? "null" : "").append(no_number ? "null" : token);
    if (c != ' ' && c != '\t' && c != '\r' && c != '\n') before = c;
    at = end;
  }
  return replaced;
}

}  // namespace edgelog::agent
