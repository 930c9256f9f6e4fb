// Only a question gets these rules, because its author is there to read them. None changes a value: each one refuses
// what PostgreSQL would read differently, says so, or lets differences.h watch an operand.
#include <algorithm>

#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

Status check_concatenation(const Draft& draft, const Expression& expression) {
  if (!is_operation(expression, {"+", "-", "*", "/", "%"}) ||
      std::ranges::none_of(expression.operands, [](const Expression& each) { return is_operation(each, {"||"}); }))
    return Ok{};
  return draft.refuse(expression,
                      "SQLite applies || before arithmetic in {}; put the arithmetic in parentheses, as in "
                      "'hour ' || (h + 1)",
                      draft.written(expression));
}

Status check_random(const Draft& draft, const Expression& expression) {
  const auto is_random = [](const Expression& each) { return calls(plain(each), {"random"}); };
  const auto is_fraction = [](const Expression& each) {
    return each.form == Expression::Form::number && each.name.find('.') != std::string::npos;
  };
  const bool expects_fraction =
      is_operation(expression, {"*"}) ||
      (is_operation(expression, {"<", "<=", ">", ">="}) && std::ranges::any_of(expression.operands, is_fraction));
  if (!expects_fraction || std::ranges::none_of(expression.operands, is_random)) return Ok{};
  return draft.refuse(expression, "random() is any integer of 64 bits; for 0 to 1 write (random() / 1.8447e19 + 0.5)");
}

bool makes_text(const Expression& expression) {
  return is_operation(expression, {"||", "like", "glob"}) ||
         calls(expression, {"concat", "concat_ws", "group_concat", "string_agg", "length"}) ||
         (expression.form == Expression::Form::cast && !is_cast_to_number(expression));
}

}  // namespace

void note_compound_order(Draft& draft, const SelectTree& tree) {
  bool has_other = false;
  for (const SelectCore& core : tree.cores) {
    const Token& sign = draft.tokens[core.last + 1];
    if (has_other && sign.is("intersect") && draft.query.is_question())
      draft.first_doubt =
          "INTERSECT took all that stands before it, while PostgreSQL would apply it first; for that, write "
          "a UNION SELECT * FROM (b INTERSECT c)";
    has_other |= sign.is_any({"union", "except"});
  }
}

Status check_question(Draft& draft, const Expression& expression, const Expression* parent) {
  if (!draft.query.is_question()) return Ok{};
  TRY(check_concatenation(draft, expression));
  TRY(check_random(draft, expression));
  if (is_operation(expression, {"/", "%"})) draft.call("noted_divisor", expression.operands[1]);
  if (expression.form == Expression::Form::cast && expression.name.starts_with("bool"))
    draft.call("noted_truth", expression.operands[0]);
  // A modifier such as '3.0 days' is as good as '3 days'.
  if (makes_text(expression) && (parent == nullptr || !is_date_function(*parent)))
    for (const Expression& operand : expression.operands)
      if (is_numeric(operand.kind)) draft.call("noted_text", operand);
  return Ok{};
}

}  // namespace edgelog::streams
