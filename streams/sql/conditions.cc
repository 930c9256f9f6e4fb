#include "streams/sql/conditions.h"

#include <algorithm>

#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

bool is_truth_value(const Expression& expression) {
  if (is_operation(expression, {"<", "<=", ">", ">=", "=", "is", "isnull", "in", "between", "like", "glob", "regexp",
                                "and", "or", "not", "exists"}))
    return true;
  if (expression.name == "true" || expression.name == "false") return true;
  std::vector<const Expression*> choices = alternatives(expression);
  std::erase_if(choices, [](const Expression* choice) { return choice->form == Expression::Form::null; });
  return !choices.empty() &&
         std::ranges::all_of(choices, [](const Expression* choice) { return is_truth_value(*choice); });
}

}  // namespace

void mark_conditions(std::string_view sql, std::vector<ResultField>& results) {
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree || tree->cores.empty()) return;
  const std::vector<ResultItem>& items = tree->cores.front().results;
  if (items.size() > results.size()) return;
  // A star stands for several results, so the items behind it are counted from the end.
  std::size_t shift = 0;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (items[i].expression.form == Expression::Form::star) shift = results.size() - items.size();
    if (is_truth_value(items[i].expression)) results[i + shift].boolean = true;
  }
}

}  // namespace edgelog::streams
