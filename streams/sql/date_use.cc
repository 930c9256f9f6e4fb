#include "streams/sql/date_use.h"

#include <algorithm>
#include <array>

#include "common/text/strings.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {

DateUse use_of_dates(std::string_view sql, std::string_view column) {
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree) return DateUse::none;
  const std::string name = text::lower_case(column);
  // The operand is the column, or begins or ends with it, as day || ' 23:59' does.
  const auto is_column = [&](const Expression& operand) {
    return nullptr != find_part(operand, [&](const Expression& part) {
             return part.is(Expression::Form::column, name) &&
                    (part.first == operand.first || part.last == operand.last);
           });
  };
  bool has_dates = false, is_split = false, is_ordered = false, is_equated = false;
  for_each_expression(*tree, [&](const Expression& each) {
    has_dates |= each.name == "date" || each.name == "datetime" || calls(each, {"local_time", "strftime"});
    if (std::ranges::none_of(each.operands, is_column)) return;
    is_equated |= is_operation(each, {"="}) && !each.negated;
    is_ordered |= is_operation(each, {"<", "<=", ">", ">=", "between"});
    if (!is_column(each.operands[0])) return;
    is_ordered |= calls(each, {"date", "datetime", "time", "julianday", "unixepoch", "min", "max"});
    is_split |= calls(each, {"substr", "substring", "split_part", "replace", "instr"}) ||
                (is_operation(each, {"like", "glob"}) && !each.negated);
  });
  const bool formats_dates =
      std::ranges::any_of(std::array{"%d.%m", "%d/%m", "%d-%m", "%m/%d", "%m-%d-"},
                          [&](const char* format) { return sql.find(format) != std::string_view::npos; });
  if (is_split || (is_equated && formats_dates)) return DateUse::as_text;
  return is_ordered || (is_equated && has_dates) ? DateUse::as_date : DateUse::none;
}

}  // namespace edgelog::streams
