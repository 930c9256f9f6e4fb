// UNION, EXCEPT and INTERSECT never take a text for a number, not even that of a column. Converting one side would
// change the results, as from '007' to 7. So such an operator becomes a SELECT that finds equal rows by their converted
// values, and gives them as they are.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

using CoreColumns = std::vector<std::vector<Column>>;

// The function that makes equal values of the two kinds the same. Empty if they are the same already.
std::string_view matching_function(Kind one, Kind other) {
  const auto has = [&](Kind kind) { return one == kind || other == kind; };
  if (is_numeric(one) || is_numeric(other)) return may_spell_number(one) || may_spell_number(other) ? "comparable" : "";
  if (!may_spell_number(one) || !may_spell_number(other)) return "";
  if (has(Kind::from_json)) return "as_text";
  return has(Kind::json) && one != other ? "unquoted" : "";
}

// `sign` is the operator's token, in `whole`. False if SQLite's own operator is right.
bool match_by_value(Draft& draft, TokenRange whole, std::size_t sign, const std::vector<Column>& left,
                    const std::vector<Column>& right) {
  std::vector<std::string> names, untyped, results, compared;
  bool converts = false;
  for (std::size_t i = 0; i < left.size(); ++i) {
    const std::string_view function = matching_function(left[i].kind, right[i].kind);
    converts |= !function.empty();
    const std::string& name = names.emplace_back(fmt::format("edgelog_{}", i));
    // The + keeps SQLite from giving the values of one side the declared type of the other.
    untyped.push_back(fmt::format("+{0} AS {0}", name));
    results.push_back(fmt::format("{} AS {}", name, sqlite::identifier(left[i].name)));
    const bool has_json = left[i].kind == Kind::json || right[i].kind == Kind::json;
    compared.push_back(fmt::format("{}({}({}))", function, has_json && function == "as_text" ? "unquoted" : "", name));
  }
  if (!converts) return false;
  std::string_view kept = "side = 0 OR first_side = 1";
  if (draft.tokens[sign].is("except")) kept = "last_side = 0";
  if (draft.tokens[sign].is("intersect")) kept = "side = 0 AND last_side = 1";
  const std::string list = fmt::format("{}", fmt::join(names, ", "));
  draft.replace(sign, fmt::format("), edgelog_right_{}({}) AS (", sign, list));
  draft.wrap(
      whole,
      fmt::format("SELECT DISTINCT {} FROM (WITH edgelog_left_{}({}) AS (", fmt::join(results, ", "), sign, list),
      fmt::format(") SELECT *, min(side) OVER same AS first_side, max(side) OVER same AS last_side FROM "
                  "(SELECT {0}, 0 AS side FROM edgelog_left_{1} UNION ALL SELECT {0}, 1 FROM edgelog_right_{1}) "
                  "WINDOW same AS (PARTITION BY {2})) WHERE {3}",
                  fmt::format("{}", fmt::join(untyped, ", ")), sign, fmt::format("{}", fmt::join(compared, ", ")),
                  kept));
  return true;
}

// Which operators have become SELECTs.
struct Matched {
  bool any = false, last = false;
};

Matched match_operators(Draft& draft, SelectTree& tree, const CoreColumns& columns) {
  std::size_t next = 0;
  // Gives the columns of the next SELECT, or of all rows of the next VALUES.
  const auto take_part = [&] {
    std::vector<Column> part = columns[next];
    while (++next < columns.size() && draft.tokens[tree.cores[next].first].is(","))
      for (std::size_t i = 0; i < part.size(); ++i) part[i].kind = common_kind(part[i].kind, columns[next][i].kind);
    return part;
  };
  Matched matched;
  std::vector<Column> left = take_part();
  while (next < columns.size()) {
    const std::size_t sign = tree.cores[next - 1].last + 1;
    const std::vector<Column> right = take_part();
    const TokenRange whole{tree.cores[0].first, tree.cores[next - 1].last};
    matched.last = !draft.tokens[sign + 1].is("all") && match_by_value(draft, whole, sign, left, right);
    matched.any |= matched.last;
    for (std::size_t i = 0; draft.tokens[sign].is("union") && i < left.size(); ++i)
      left[i].kind = common_kind(left[i].kind, right[i].kind);
  }
  for (std::size_t i = 0; matched.any && i < left.size(); ++i) {
    tree.columns[i].kind = left[i].kind;
    tree.columns[i].origin = Column::Origin::computed;
  }
  return matched;
}

// Ignores spaces, and the case and quotes of names.
std::vector<std::string_view> spelling_of(const Draft& draft, TokenRange range) {
  std::vector<std::string_view> words;
  for (std::size_t i = range.first; i <= range.last; ++i)
    words.push_back(draft.tokens[i].is_name ? std::string_view(draft.tokens[i].text) : draft.written({i, i}));
  return words;
}

// The column that a term of ORDER BY numbers, names or repeats, in any of the SELECTs. The second value is false if
// only the name after a table's fits.
std::pair<std::size_t, bool> sorted_column(const Draft& draft, const SelectTree& tree, const Expression& term,
                                           const CoreColumns& columns) {
  if (term.form == Expression::Form::number) return {text::number_in<std::size_t>(term.name) - 1, true};
  const auto is_named = [&](const std::string& name) {
    return term.is(Expression::Form::column, text::lower_case(name));
  };
  for (std::size_t core = 0; core < tree.cores.size(); ++core) {
    const auto& results = tree.cores[core].results;
    for (std::size_t i = 0; i < columns[core].size(); ++i)
      if (term.table.empty() && is_named(columns[core][i].name)) return {i, true};
    for (std::size_t i = 0; results.size() == columns[core].size() && i < results.size(); ++i)
      if (spelling_of(draft, term) == spelling_of(draft, plain(results[i].expression))) return {i, true};
    for (std::size_t i = 0; i < columns[core].size(); ++i)
      if (is_named(columns[core][i].name) || is_named(columns[core][i].stored_name)) return {i, false};
  }
  return {tree.columns.size(), false};
}

}  // namespace

// The terms of ORDER BY become numbers, because a rewritten result no longer matches a term that repeats it, and a new
// SELECT hides the names inside it.
void settle_compound(Draft& draft, SelectTree& tree, const CoreColumns& columns) {
  const bool fits = std::ranges::all_of(columns, [&](const auto& each) { return each.size() == columns[0].size(); });
  const Matched matched = fits && !tree.is_recursive ? match_operators(draft, tree, columns) : Matched{};
  for (Expression& whole : tree.order) {
    Expression& term = is_operation(whole, {"collate"}) ? whole.operands[0] : whole;
    const auto [place, is_certain] = sorted_column(draft, tree, plain(term), columns);
    if (place >= tree.columns.size()) continue;
    term.kind = tree.columns[place].kind;
    if (matched.last && term.kind == Kind::from_json)
      draft.replace(term, fmt::format("comparable(edgelog_{})", place));
    else if (matched.any || (is_certain && fits))
      draft.replace(term, std::to_string(place + 1));
    settle_order(draft, whole);
  }
}

}  // namespace edgelog::streams
