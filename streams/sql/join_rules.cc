// SQLite tells a virtual table only about conditions on its columns. For a join on an expression, such as a nested
// field or a part of the key, this rule adds a condition that the table can see, and that holds for every row.
#include <fmt/format.h>

#include <algorithm>

#include "streams/sql/kinds.h"
#include "streams/sql/rules.h"
#include "streams/sql/source_table.h"

namespace edgelog::streams {
namespace {

// Collects the tables whose columns it reads. False if its value may depend on anything else.
bool find_items(const Expression& expression, std::set<const FromItem*>& items) {
  if (expression.select || (expression.form == Expression::Form::column && expression.item == nullptr) ||
      calls(expression, {"random", "randomblob", "previous"}))
    return false;
  if (expression.item != nullptr) items.insert(expression.item);
  return std::ranges::all_of(expression.operands, [&](const Expression& each) { return find_items(each, items); });
}

// The topic in this SELECT's FROM of whose row `side` is a function, if `other` comes from other tables.
const FromItem* topic_to_look_up(const SelectCore& core, const Expression& side, const Expression& other) {
  std::set<const FromItem*> own, others;
  if (!find_items(side, own) || own.size() != 1 || !find_items(other, others) || others.empty()) return nullptr;
  const FromItem* const item = *own.begin();
  const bool here = std::ranges::any_of(core.from, [&](const FromItem& each) { return &each == item; });
  return here && item->is_topic && !others.contains(item) ? item : nullptr;
}

}  // namespace

void index_joined_expressions(Draft& draft, const SelectCore& core, const Expression& condition) {
  constexpr std::size_t expressions_max = 64;
  if (is_operation(condition, {"and"}) || (condition.form == Expression::Form::list && condition.operands.size() == 1))
    for (const Expression& operand : condition.operands) index_joined_expressions(draft, core, operand);
  if (!draft.query.windows || !is_operation(condition, {"="}) || condition.negated) return;
  std::string added;
  for (const std::size_t i : {0U, 1U}) {
    const Expression &side = condition.operands[i], &other = condition.operands[1 - i];
    const bool as_stored =
        plain(side).form == Expression::Form::list || (plain(side).column != nullptr && side.kind != Kind::json);
    const FromItem* const item = as_stored ? nullptr : topic_to_look_up(core, side, other);
    if (item == nullptr || draft.joined_expressions.size() == expressions_max) continue;
    const std::string alias = sqlite::identifier(item->alias);
    added += fmt::format(" AND {}{}({}.time_ms, {})", may_equal_function, draft.joined_expressions.size(), alias,
                         draft.text(other));
    draft.joined_expressions.push_back(
        fmt::format("SELECT {} FROM main.{} AS {}", draft.text(side), sqlite::identifier(item->name), alias));
  }
  draft.wrap(condition, "", added);
}

}  // namespace edgelog::streams
