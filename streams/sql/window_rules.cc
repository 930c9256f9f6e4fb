// window_start_ms and window_end_ms are values of the window, so they also exist where it has no row. The SELECT reads
// them through two functions of the same names.
#include "streams/sql/event_columns.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {

std::optional<std::string> with_window_calls(const Query& query, std::string_view complaint) {
  const std::string unknown = unknown_column_in(complaint);
  if (unknown.empty() || complaint.starts_with("cannot join")) return {};
  Draft draft(query);
  if (!draft.tree) return {};
  for_each_expression(*draft.tree, [&](const Expression& each) {
    if (each.is(Expression::Form::column, "window_start_ms") || each.is(Expression::Form::column, "window_end_ms"))
      if (unknown == (each.table.empty() ? "" : each.table + '.') + each.name) draft.replace(each, each.name + "()");
  });
  return draft.text() == query.sql ? std::nullopt : std::optional(draft.text());
}

// Each topic has the column window_start_ms, which is NULL in a row that an outer join or an aggregate makes up. The
// call takes its place, unless `parent` asks whether there is a row.
void read_window_start(Draft& draft, const Expression& expression, const Expression* parent) {
  if (!is_window_start(expression) || expression.name != "window_start_ms" ||
      !(expression.item->is_topic || expression.item->is_subquery))
    return;
  if (parent != nullptr && (is_operation(*parent, {"isnull", "is"}) || calls(*parent, {"count"}))) return;
  draft.replace(expression, "window_start_ms()");
}

}  // namespace edgelog::streams
