#include "streams/sql/window_values.h"

#include <algorithm>
#include <vector>

#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

// The name in a complaint such as: no such column: "t.x" - should this be a string literal in single-quotes?
std::vector<Token> column_in(std::string_view complaint) {
  if (!complaint.starts_with("no such column: ") && !complaint.starts_with("ambiguous column name: ")) return {};
  std::vector<Token> name = tokens_of(complaint.substr(complaint.find(':') + 1));
  name.resize(name.size() > 3 && name[1].is(".") ? 3 : 1);
  return name;
}

}  // namespace

std::optional<std::string> with_window_calls(std::string_view sql, std::string_view complaint) {
  const std::vector<Token> name = column_in(complaint), tokens = tokens_of(sql);
  if (name.empty() || (name.back().text != "window_start_ms" && name.back().text != "window_end_ms"))
    return std::nullopt;
  const auto same = [](const Token& one, const Token& other) { return one.text == other.text; };
  std::string changed;
  std::size_t copied = 0;
  bool in_using = false;
  for (std::size_t i = 1; i + name.size() < tokens.size(); ++i) {
    in_using = tokens[i].is("using") || (in_using && !tokens[i].is(")"));
    const auto here = tokens.begin() + static_cast<std::ptrdiff_t>(i);
    if (in_using || !std::equal(name.begin(), name.end(), here, same) || tokens[i - 1].is_any({"as", "."}) ||
        tokens[i + name.size()].is("("))
      continue;
    changed.append(sql.substr(copied, tokens[i].at - copied)).append(name.back().text).append("()");
    copied = tokens[i + name.size() - 1].end;
  }
  if (copied == 0) return std::nullopt;
  return changed.append(sql.substr(copied));
}

void read_window_start(Draft& draft, const Expression& expression, const Expression* parent) {
  const Column* const column = expression.column;
  if (column == nullptr || column->origin != Column::Origin::topic || column->stored_name != "window_start_ms" ||
      expression.name != "window_start_ms" || !(expression.item->is_topic || expression.item->is_subquery))
    return;
  if (parent != nullptr && (is_operation(*parent, {"isnull", "is"}) || calls(*parent, {"count"}))) return;
  for (std::size_t token = expression.first; token < expression.last; ++token) draft.replace(token, " ");
  draft.replace(expression.last, "window_start_ms()");
}

std::string_view without_window_call(std::string_view result_name) {
  if (result_name == "window_start_ms()" || result_name == "window_end_ms()") result_name.remove_suffix(2);
  return result_name;
}

}  // namespace edgelog::streams
