// UNION, EXCEPT and INTERSECT never take a text for a number, not even that of a column. Converting one side would
// change the results, as from '007' to 7. So such an operator becomes a SELECT that finds equal rows by their converted
// values, and gives them as they are.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/kinds.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

Expression token_range(std::size_t first, std::size_t last) {
  Expression range;
  range.first = first;
  range.last = last;
  return range;
}

// The token after the SELECT or VALUES that begins at `at`.
std::size_t end_of_part(const std::vector<Token>& tokens, std::size_t at) {
  for (int depth = 0; depth > 0 || !tokens[at].is_any({")", ";", "union", "except", "intersect", "order", "limit"});
       ++at)
    depth += int{tokens[at].is("(")} - int{tokens[at].is(")")};
  return at;
}

// The function that makes equal values of the two kinds the same. Empty if they are the same already.
std::string_view matching_function(Kind one, Kind other) {
  const auto has = [&](Kind kind) { return one == kind || other == kind; };
  if (is_numeric(one) || is_numeric(other)) return may_spell_number(one) || may_spell_number(other) ? "comparable" : "";
  if (!may_spell_number(one) || !may_spell_number(other)) return "";
  if (has(Kind::from_json)) return "as_text";
  return has(Kind::json) && one != other ? "unquoted" : "";
}

// `sign` is the operator's token, between `first` and `last`. False if SQLite's own operator is right.
bool match_by_value(Draft& draft, std::size_t first, std::size_t sign, std::size_t last,
                    const std::vector<Column>& left, const std::vector<Column>& right) {
  std::vector<std::string> names, results, compared;
  bool converts = false;
  for (std::size_t i = 0; i < left.size(); ++i) {
    const std::string_view function = matching_function(left[i].kind, right[i].kind);
    converts |= !function.empty();
    const std::string& name = names.emplace_back(fmt::format("edgelog_{}", i));
    results.push_back(fmt::format("{} AS {}", name, sqlite::identifier(left[i].name)));
    const bool has_json = left[i].kind == Kind::json || right[i].kind == Kind::json;
    compared.push_back(fmt::format("{}({}({}))", function, has_json && function == "as_text" ? "unquoted" : "", name));
  }
  if (!converts) return false;
  std::string_view kept = "side = 0 OR first_side = 1";
  if (draft.tokens[sign].is("except")) kept = "last_side = 0";
  if (draft.tokens[sign].is("intersect")) kept = "side = 0 AND last_side = 1";
  const std::string list = fmt::format("{}", fmt::join(names, ", "));
  // The + keeps SQLite from giving the values of one side the declared type of the other.
  std::vector<std::string> untyped;
  untyped.reserve(names.size());
  for (const std::string& name : names) untyped.push_back(fmt::format("+{0} AS {0}", name));
  draft.replace(sign, fmt::format("), edgelog_right_{}({}) AS (", sign, list));
  draft.wrap(
      token_range(first, last),
      fmt::format("SELECT DISTINCT {} FROM (WITH edgelog_left_{}({}) AS (", fmt::join(results, ", "), sign, list),
      fmt::format(") SELECT *, min(side) OVER same AS first_side, max(side) OVER same AS last_side FROM "
                  "(SELECT {0}, 0 AS side FROM edgelog_left_{1} UNION ALL SELECT {0}, 1 FROM edgelog_right_{1}) "
                  "WINDOW same AS (PARTITION BY {2})) WHERE {3}",
                  fmt::format("{}", fmt::join(untyped, ", ")), sign, fmt::format("{}", fmt::join(compared, ", ")),
                  kept));
  return true;
}

// The column that a term of ORDER BY names, numbers or repeats, in any of the SELECTs.
std::optional<std::size_t> sorted_column(const Draft& draft, const SelectTree& tree, const Expression& term,
                                         const std::vector<std::vector<Column>>& columns) {
  if (term.form == Expression::Form::number) return text::number_in<std::size_t>(term.name) - 1;
  const auto same = [](const Token& one, const Token& other) { return one.text == other.text; };
  const auto tokens_in = [&](const Expression& each) {
    return std::span(draft.tokens).subspan(each.first, each.last + 1 - each.first);
  };
  for (std::size_t part = 0; part < tree.cores.size(); ++part) {
    const auto& results = tree.cores[part].results;
    for (std::size_t i = 0; i < columns[part].size(); ++i)
      if (term.table.empty() && term.is(Expression::Form::column, text::lower_case(columns[part][i].name))) return i;
    for (std::size_t i = 0; results.size() == columns[part].size() && i < results.size(); ++i)
      if (std::ranges::equal(tokens_in(term), tokens_in(results[i].expression), same)) return i;
    for (std::size_t i = 0; i < columns[part].size(); ++i)
      if (term.is(Expression::Form::column, text::lower_case(columns[part][i].name)) ||
          term.is(Expression::Form::column, text::lower_case(columns[part][i].stored_name)))
        return i;
  }
  return std::nullopt;
}

// The new SELECT hides the names inside it. `is_whole`: no operator of SQLite's follows it.
void number_order(Draft& draft, SelectTree& tree, const std::vector<std::vector<Column>>& columns, bool is_whole) {
  for (Expression& whole : tree.order) {
    Expression& term = is_operation(whole, {"collate"}) ? whole.operands[0] : whole;
    const auto place = sorted_column(draft, tree, plain(term), columns);
    if (!place || *place >= tree.columns.size()) continue;
    term.kind = tree.columns[*place].kind;
    for (std::size_t token = term.first; token < term.last; ++token) draft.replace(token, " ");
    draft.replace(term.last, is_whole && term.kind == Kind::from_json ? fmt::format("comparable(edgelog_{})", *place)
                                                                      : std::to_string(*place + 1));
  }
}

}  // namespace

void match_compound(Draft& draft, SelectTree& tree, const std::vector<std::vector<Column>>& columns) {
  const auto differs = [&](const std::vector<Column>& each) { return each.size() != columns[0].size(); };
  if (std::ranges::any_of(columns, differs)) return;
  const auto& tokens = draft.tokens;
  std::size_t first = tree.cores[0].results[0].expression.first - 1, core = 0;
  while (!tokens[first].is_any({"select", "values"})) --first;
  // Each row of VALUES is a core of its own.
  const auto take_columns_before = [&](std::size_t end) {
    std::vector<Column> part = columns[core];
    for (; core < columns.size() && tree.cores[core].results[0].expression.first < end; ++core)
      for (std::size_t i = 0; i < part.size(); ++i) part[i].kind = common_kind(part[i].kind, columns[core][i].kind);
    return part;
  };
  std::size_t sign = end_of_part(tokens, first);
  std::vector<Column> left = take_columns_before(sign);
  bool any_rewritten = false, last_rewritten = false;
  while (core < columns.size()) {
    const std::size_t end = end_of_part(tokens, sign + 1);
    const std::vector<Column> right = take_columns_before(end);
    last_rewritten = !tokens[sign + 1].is("all") && match_by_value(draft, first, sign, end - 1, left, right);
    any_rewritten |= last_rewritten;
    for (std::size_t i = 0; tokens[sign].is("union") && i < left.size(); ++i)
      left[i].kind = common_kind(left[i].kind, right[i].kind);
    sign = end;
  }
  if (!any_rewritten) return;
  for (std::size_t i = 0; i < left.size(); ++i) {
    tree.columns[i].kind = left[i].kind;
    tree.columns[i].origin = Column::Origin::computed;
  }
  number_order(draft, tree, columns, last_rewritten);
}

}  // namespace edgelog::streams
