// Refuses names that SQLite would take for something else than their author means.
#include <fmt/format.h>

#include <algorithm>

#include "streams/sql/kinds.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

bool is_input_named(const Expression& expression, const std::string& name) {
  return expression.column != nullptr && expression.table.empty() && expression.name == name;
}

// Aggregates and subqueries are expected to read the input, so it does not look into them.
const Expression* find_input_named(const Expression& expression, const std::string& name) {
  if (is_input_named(expression, name)) return &expression;
  if (is_aggregate(expression) || calls(expression, {"min", "max"})) return nullptr;
  for (const Expression& operand : expression.operands)
    if (const Expression* found = find_input_named(operand, name)) return found;
  return nullptr;
}

}  // namespace

Status check_aliases(const Draft& draft, const SelectCore& core) {
  for (const ResultItem& result : core.results) {
    if (!result.alias) continue;
    const Token& alias = draft.tokens[*result.alias];
    if (result.expression.is(Expression::Form::column, alias.text) || calls(result.expression, {"window_start_ms"}))
      continue;
    if (draft.query.windows && alias.text == "window_start_ms")
      return draft.query.sql_error(Code::invalid, "each result gets its window's window_start_ms; choose another name",
                                   alias.at);
    const Expression* use = core.having.empty() ? nullptr : find_input_named(core.having[0], alias.text);
    for (const Expression& term : core.group)
      if (is_input_named(term, alias.text)) use = &term;
    if (use != nullptr)
      return draft.refuse(*use, fmt::format("{0} names both a result column and an input column, and SQLite would take "
                                            "the input; repeat the result's expression here, or write TABLE.{0}",
                                            alias.text));
  }
  return Ok{};
}

}  // namespace edgelog::streams
