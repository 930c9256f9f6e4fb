#include "streams/sql/divisions.h"

#include <algorithm>

#include "streams/sql/kinds.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

// In `x / 60 * 60`, the author counts on losing the fraction.
bool rounds_to_multiple(const Draft& draft, const Expression& division) {
  std::size_t next = division.last + 1, previous = division.first - 1;
  const std::string_view divisor = draft.written(division.operands[1]);
  const std::size_t size = division.operands[1].last + 1 - division.operands[1].first;
  if (draft.tokens[next].is(")") && draft.tokens[previous].is("(") && previous > size) {
    ++next;
    if (draft.tokens[--previous].is("*") && draft.written(previous - size, previous - 1) == divisor) return true;
  }
  return next + size < draft.tokens.size() && draft.tokens[next].is("*") &&
         draft.written(next + 1, next + size) == divisor;
}

}  // namespace

bool has_whole_numbers(const Expression& expression) {
  const Expression& inner = plain(expression);
  if (inner.column != nullptr) return inner.column->has_whole_numbers;
  if (inner.select) return !inner.select->columns.empty() && inner.select->columns[0].has_whole_numbers;
  if (is_operation(inner, {"+", "-", "*"}) || calls(inner, {"sum", "abs"}))
    return std::ranges::any_of(inner.operands, has_whole_numbers);
  return std::ranges::any_of(alternatives(inner), [](const Expression* each) { return has_whole_numbers(*each); });
}

void Divisions::note_columns(const FromItem& item, const SelectTree* select) {
  const bool takes_reading = std::ranges::any_of(item.arguments, [&](const auto& each) { return is_reading(each); });
  for (std::size_t i = 0; i < item.columns.size(); ++i) {
    const Kind kind = item.columns[i].kind;
    const bool stored = item.is_topic ? kind == Kind::text || kind == Kind::json  //
                                      : takes_reading && kind == Kind::from_json;
    if (select != nullptr ? results_.contains({select, i}) : stored) columns_.insert(&item.columns[i]);
  }
}

void Divisions::note_results(const SelectTree& tree, const SelectCore& core) {
  std::size_t place = 0;
  const auto note = [&](bool reading) {
    if (reading) results_.emplace(&tree, place);
    ++place;
  };
  for (const ResultItem& result : core.results) {
    if (result.expression.form != Expression::Form::star)
      note(is_reading(result.expression));
    else
      for (const auto& each : columns_of_star(core, result.expression)) note(columns_.contains(each.second));
  }
}

bool Divisions::is_reading(const Expression& expression) const {
  const Expression& inner = plain(expression);
  if (inner.column != nullptr) return columns_.contains(inner.column);
  if (inner.select) return results_.contains({inner.select.get(), 0});
  if (is_operation(inner, {"->", "->>"}) || calls(inner, {"json_extract"})) return true;
  if (is_operation(inner, {"+", "-", "*", "/", "%", "||"}) ||
      calls(inner, {"sum", "abs", "trim", "ltrim", "rtrim", "replace", "substr", "substring", "split_part"}))
    return std::ranges::any_of(inner.operands, [&](const Expression& each) { return is_reading(each); });
  return std::ranges::any_of(alternatives(inner), [&](const Expression* each) { return is_reading(*each); });
}

void Divisions::keep_fraction(Draft& draft, const Expression& expression) const {
  if (!is_operation(expression, {"/"}) || rounds_to_multiple(draft, expression)) return;
  const auto is_literal = [](const Expression& each) { return plain(each).form == Expression::Form::text; };
  // In `room / 100`, the author counts on losing the fraction too.
  const bool with_table = plain(expression.operands[1]).form != Expression::Form::number &&
                          std::ranges::any_of(expression.operands, has_whole_numbers);
  if (!with_table && !is_reading(expression) && std::ranges::none_of(expression.operands, is_literal)) return;
  draft.replace(expression.operands[0].last + 1, ",");
  draft.call("quotient_of", expression);
}

}  // namespace edgelog::streams
