#include "streams/sql/date_use.h"

#include <algorithm>
#include <array>
#include <set>

#include "common/text/strings.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

// Whether the operand's text cannot reach the answer, because `parent` only tests it or takes it for a date.
bool hides_spelling(const Expression& parent) {
  const auto is_date = [](const Expression& each) {
    return is_date_function(each) || each.form == Expression::Form::null;
  };
  return is_date_function(parent) || calls(parent, Trait::extreme) || calls(parent, {"count"}) ||
         is_operation(parent, {"<", "<=", ">", ">=", "between", "isnull"}) ||
         (is_operation(parent, {"=", "is"}) && std::ranges::any_of(parent.operands, is_date));
}

// `hidden` has the tokens of the other uses. A star in EXISTS shows nothing.
bool shows_column(const std::vector<Token>& tokens, const std::string& name, const std::set<std::size_t>& hidden) {
  for (std::size_t i = 1; i + 1 < tokens.size(); ++i) {
    if (tokens[i].is("*") && tokens[i - 1].is_any({"select", "distinct", "all", ",", "."}) &&
        !(i > 2 && tokens[i - 3].is("exists")))
      return true;
    if (tokens[i].is_name && tokens[i].text == name && !hidden.contains(i) && !tokens[i - 1].is("as") &&
        !tokens[i + 1].is_any({"(", "."}))
      return true;
  }
  return false;
}

// With a modifier such as 'unixepoch', the SELECT itself says how to read a number.
bool takes_for_date(const Expression& parent, const std::string& column) {
  const auto is_column = [&](const Expression& operand) { return operand.is(Expression::Form::column, column); };
  const auto reads_number = [](const Expression& modifier) {
    const std::string word = text::lower_case(literal_text(modifier));
    return word == "unixepoch" || word == "julianday" || word == "auto";
  };
  const auto is_date = [](const Expression& operand) {
    return calls(operand, {"date", "datetime"}) || operand.is(Expression::Form::column, "event_time");
  };
  const std::vector<Expression>& operands = parent.operands;
  if (is_operation(parent, {"<", "<=", ">", ">=", "between", "="}))
    return std::ranges::any_of(operands, is_column) && std::ranges::any_of(operands, is_date);
  const std::size_t time_at = parent.name == "strftime" ? 1 : 0;
  return is_date_function(parent) && time_at < operands.size() && is_column(operands[time_at]) &&
         std::ranges::none_of(operands, reads_number);
}

}  // namespace

DateUse use_of_dates(const Query& query, std::string_view column) {
  const std::string_view sql = query.sql;
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree) return {};
  const std::string name = text::lower_case(column);
  // The operand is the column, or begins or ends with it, as day || ' 23:59' does.
  const auto is_column = [&](const Expression& operand) {
    return nullptr != find_part(operand, [&](const Expression& part) {
             return part.is(Expression::Form::column, name) &&
                    (part.first == operand.first || part.last == operand.last);
           });
  };
  const auto has_format = [](std::string_view part) {
    return std::ranges::any_of(std::array{"%d.%m", "%d/%m", "%d-%m", "%m/%d", "%m-%d-"},
                               [&](const char* format) { return part.find(format) != std::string_view::npos; });
  };
  bool is_imitated = false, has_dates = false, is_split = false, is_ordered = false, is_equated = false;
  bool needs_dates = false;
  std::set<std::size_t> hidden;
  for_each_expression(*tree, [&](const Expression& each) {
    needs_dates |= takes_for_date(each, name);
    has_dates |= each.name == "date" || each.name == "datetime" || calls(each, Trait::gives_datetime) ||
                 calls(each, {"strftime"});
    if (std::ranges::none_of(each.operands, is_column)) return;
    for (const Expression& operand : each.operands)
      if (is_column(operand) && hides_spelling(each))
        hidden.insert(
            find_part(operand, [&](const Expression& part) { return part.is(Expression::Form::column, name); })->last);
    is_ordered |= query.strict && is_date_function(each);
    is_equated |= is_operation(each, {"="}) && !each.negated;
    is_imitated |= is_operation(each, {"="}) &&
                   find_part(each, [&](const Expression& part) { return has_format(literal_text(part)); }) != nullptr;
    is_ordered |= is_operation(each, {"<", "<=", ">", ">=", "between"});
    if (!is_column(each.operands[0])) return;
    is_ordered |= calls(each, Trait::takes_date | Trait::extreme) && each.name != "strftime";
    is_split |= calls(each, Trait::splits_text) || (is_operation(each, {"like", "glob"}) && !each.negated);
  });
  const bool formats_dates = has_format(sql);
  return {.compares = is_ordered || (is_equated && has_dates && !is_imitated),
          .splits = is_split,
          .imitates = query.strict ? is_imitated : is_equated && formats_dates,
          .shows = shows_column(tokens, name, hidden),
          .needs_dates = needs_dates,
          .strict = query.strict,
          .is_question = query.is_question()};
}

}  // namespace edgelog::streams
