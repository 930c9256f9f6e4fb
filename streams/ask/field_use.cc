#include "streams/ask/field_use.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/conversions.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

bool is_word_literal(const Expression& expression) {
  return is_text_literal(expression) && spelled_number(literal_text(expression)).tag == Cell::is_null;
}

bool takes_texts(const Expression& expression) {
  if (is_operation(expression, {"=", "is", "in"}) || calls(expression, {"nullif"}) ||
      expression.is(Expression::Form::choice, "case of"))
    return find_part(expression, is_word_literal) != nullptr;
  return is_operation(expression, {"like", "glob", "->", "->>"}) ||
         (expression.form == Expression::Form::cast && !is_cast_to_number(expression)) ||
         calls(expression, {"typeof", "json_type", "json_extract", "lower", "upper", "trim", "replace", "instr",
                            "substr", "substring", "split_part", "length"});
}

}  // namespace

FieldUse field_use_of(std::string_view sql) {
  FieldUse use;
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree) return use;
  for_each_expression(*tree, [&](const Expression& each) {
    for (const Expression& operand : each.operands) {
      if (plain(operand).form != Expression::Form::column) continue;
      if (takes_texts(each)) use.as_text.insert(plain(operand).name);
    }
  });
  return use;
}

std::optional<std::uint64_t> plain_limit_of(std::string_view sql, std::string_view topic) {
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree || !tree->has_limit) return std::nullopt;
  const auto count = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::count_if(tokens, [&](const Token& token) { return token.is_any(words); });
  };
  if (count({"select", "values"}) != 1 || count({"group", "order", "over", "right", "full"}) > 0) return std::nullopt;
  const std::vector<FromItem>& from = tree->cores.front().from;
  const std::string name = text::lower_case(topic);
  if (from.empty() || from.front().name != name || std::ranges::count(from, name, &FromItem::name) > 1)
    return std::nullopt;
  bool aggregates = false;
  for_each_expression(*tree, [&](const Expression& each) { aggregates |= is_aggregate(each); });
  const auto number = std::ranges::find_if(tokens, [](const Token& token) { return token.is("limit"); }) + 1;
  if (aggregates || !number->is("0") || !number[1].is_any({";", "offset"})) return std::nullopt;
  return text::to_number<std::uint64_t>(sql.substr(number->at, number->end - number->at));
}

}  // namespace edgelog::streams
