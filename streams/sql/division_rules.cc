// A device may write 27 now and 27.5 next, in a text or in JSON, and a CSV column of whole numbers may get a fraction.
// SQLite would divide only the first as a whole number. This rule makes the divisions of such values keep the fraction.
#include <algorithm>

#include "common/text/numbers.h"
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
    if (draft.tokens[--previous].is("*") && draft.written({previous - size, previous - 1}) == divisor) return true;
  }
  return next + size < draft.tokens.size() && draft.tokens[next].is("*") &&
         draft.written({next + 1, next + size}) == divisor;
}

bool is_integer_field(const Query& query, const Expression& value) {
  if (value.column == nullptr) return false;
  const auto is_it = [&](const Field& field) {
    return field.type == Type::integer && value.column->is_of_topic(field.name);
  };
  return std::ranges::any_of(query.sources,
                             [&](const Source& source) { return std::ranges::any_of(source.declared, is_it); });
}

// As in `floor(hour / 6)` and `CAST(hour / 6 AS INTEGER)`, whose author wants no fraction.
bool asks_for_whole_number(const Draft& draft, const Expression& division) {
  const Token &function = draft.tokens[division.first - std::min<std::size_t>(division.first, 2)],
              &next = draft.tokens[division.last + 1];
  if (!draft.tokens[division.first - 1].is("(")) return false;
  if (function.is_any({"floor", "trunc"})) return next.is(")");
  return function.is("cast") && next.is("as") && draft.tokens[division.last + 2].text.find("int") != std::string::npos;
}

// A file's warning lasts until it is edited, so it is only for ratios, totals and fields, and not for `hour / 6`.
bool is_watched_in_file(const Draft& draft, const Expression& division) {
  const bool says_how =
      draft.tokens[division.first - 1].is("(") && draft.tokens[division.first - 2].is_any({"floor", "trunc", "cast"});
  const auto has_fraction = [](const Expression& each) {
    return each.form == Expression::Form::number && each.name.find('.') != std::string::npos;
  };
  const auto is_amount = [&](const Expression& each) {
    return calls(each, Trait::gives_amount) || is_integer_field(draft.query, each);
  };
  return !says_how && std::ranges::count(division.operands, Kind::number, &Expression::kind) == 2 &&
         std::ranges::none_of(division.operands, has_fraction) && !rounds_to_multiple(draft, division) &&
         (find_part(division, is_amount) != nullptr || plain(division.operands[1]).form == Expression::Form::column);
}

// What a subquery, or a table of the outermost WITH, selects for this column. Null if that is not plain to see.
const Expression* selected_for(const Draft& draft, const Expression& column) {
  if (column.item == nullptr) return nullptr;
  const SelectTree* select = column.item->select.get();
  for (const SelectTree::With& with : draft.tree->with)
    if (select == nullptr && with.name == column.item->name && with.select->cores.back().last < column.first)
      select = with.select.get();
  const std::vector<Column>& columns = column.item->columns;
  if (select == nullptr || select->cores.size() != 1 || select->cores[0].results.size() != columns.size())
    return nullptr;
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (&columns[i] == column.column) return &select->cores[0].results[i].expression;
  return nullptr;
}

// It errs towards no, since the query then still reports a fraction that it has dropped.
bool is_whole(const Draft& draft, const Expression& written) {
  const Expression& value = plain(written);
  const auto is_so = [&](const Expression& each) { return each.kind == Kind::null || is_whole(draft, each); };
  if (value.form == Expression::Form::number) return std::ranges::all_of(value.name, text::is_digit);
  if (value.form == Expression::Form::cast) return value.name.find("int") != std::string::npos;
  if (calls(value, {"count"}) || is_truth_value(value)) return true;
  if (value.select) return value.select->cores.size() == 1 && is_so(value.select->cores[0].results[0].expression);
  if (value.column != nullptr && value.column->origin != Column::Origin::computed)
    return value.kind == Kind::number || value.kind == Kind::boolean;
  if (const Expression* const selected = selected_for(draft, value)) return is_so(*selected);
  if (is_operation(value, {"+", "-", "*"}) || calls(value, {"sum", "abs"}))
    return std::ranges::all_of(value.operands, is_so);
  const std::vector<const Expression*> choices = alternatives(value);
  return !choices.empty() && std::ranges::all_of(choices, [&](const Expression* each) { return is_so(*each); });
}

void note_whole_division(Draft& draft, const Expression& division) {
  if (!draft.query.strict || !draft.whole_division.empty() || !is_whole(draft, division.operands[0]) ||
      !is_whole(draft, division.operands[1]))
    return;
  draft.whole_division = draft
                             .refuse(division,
                                     "{0} divides whole numbers, so it drops the fraction, as 7 / 2 gives 3; write 1.0 "
                                     "* {0} to keep it, or CAST({0} AS INTEGER) to drop it",
                                     draft.written(division))
                             .what;
}

// See differences.h. Whoever makes seconds of milliseconds means to lose the fraction.
void watch_division(Draft& draft, const Expression& division, std::string_view ending) {
  if (!(draft.query.is_question() || is_watched_in_file(draft, division)) || time_unit_of(division) != TimeUnit::none)
    return;
  if (asks_for_whole_number(draft, division)) return;
  note_whole_division(draft, division);
  draft.replace(division.operands[0].last + 1, ",");
  draft.wrap(division, "noted_quotient(", ending);
}

}  // namespace

bool has_whole_numbers(const Expression& expression) {
  const Expression& inner = plain(expression);
  if (inner.column != nullptr) return inner.column->has_whole_numbers;
  if (inner.select) return !inner.select->columns.empty() && inner.select->columns[0].has_whole_numbers;
  if (is_operation(inner, {"+", "-", "*"}) || calls(inner, Trait::keeps_whole))
    return std::ranges::any_of(inner.operands, has_whole_numbers);
  return std::ranges::any_of(alternatives(inner), [](const Expression* each) { return has_whole_numbers(*each); });
}

bool is_reading(const Expression& expression) {
  const Expression& inner = plain(expression);
  if (inner.column != nullptr) return inner.column->is_reading;
  if (inner.select) return !inner.select->columns.empty() && inner.select->columns[0].is_reading;
  if (is_operation(inner, {"->", "->>"}) || calls(inner, {"json_extract"})) return true;
  if (is_operation(inner, {"+", "-", "*", "/", "%", "||"}) || calls(inner, Trait::keeps_reading))
    return std::ranges::any_of(inner.operands, is_reading);
  return std::ranges::any_of(alternatives(inner), [](const Expression* each) { return is_reading(*each); });
}

void keep_fraction(Draft& draft, const Expression& expression) {
  if (!is_operation(expression, {"/"})) return;
  if (rounds_to_multiple(draft, expression)) {
    const bool says_how = draft.tokens[expression.first - 1].is("(") &&
                          draft.tokens[expression.first - 2].is_any({"floor", "ceil", "ceiling", "round", "trunc"});
    if (!says_how && time_unit_of(expression.operands[0]) == TimeUnit::none) watch_division(draft, expression, ", 1)");
    return;
  }
  // In `room / 100`, the author counts on losing the fraction too.
  const bool with_table = plain(expression.operands[1]).form != Expression::Form::number &&
                          std::ranges::any_of(expression.operands, has_whole_numbers);
  if (!with_table && !is_reading(expression) && std::ranges::none_of(expression.operands, is_text_literal))
    return watch_division(draft, expression, ")");
  draft.replace(expression.operands[0].last + 1, ",");
  draft.call("quotient_of", expression);
}

}  // namespace edgelog::streams
