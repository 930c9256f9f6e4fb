#include "edge-agent/mapping/json.h"

#include <algorithm>

#include "common/text/strings.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

// "nan", "-inf", "Infinity", "nan(ind)", "1.#QNAN": what C libraries print for what is no number.
bool is_no_number(std::string_view token) {
  if (!token.empty() && (token.front() == '-' || token.front() == '+')) token.remove_prefix(1);
  const std::string lower = text::lower_case(token.substr(0, 16));
  return lower == "nan" || lower.starts_with("nan(") || lower == "inf" || lower == "infinity" ||
         lower.starts_with("1.#");
}

}  // namespace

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
