// Only a question gets most of these rules, because its author is there to read them. None changes a value: each one
// refuses what PostgreSQL would read differently, says so, or lets differences.h watch an operand.
#include <algorithm>
#include <set>

#include "streams/sql/api.h"
#include "streams/sql/functions.h"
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
  return is_operation(expression, {"||", "like", "glob"}) || calls(expression, Trait::spells_numbers) ||
         (expression.form == Expression::Form::cast && !is_cast_to_number(expression));
}

// The arguments are the number of different rows, and the subquery as it was written.
void call_is_only_row(sqlite3_context* context, int, sqlite3_value** arguments) {
  auto* const note = static_cast<std::string*>(sqlite3_user_data(context));
  sqlite3_result_int(context, 1);
  if (sqlite3_value_int64(arguments[0]) <= 1 || (note != nullptr && !note->empty())) return;
  const std::string message = fmt::format(
      "{} stands for one value, but has several; choose one with max() or with ORDER BY and LIMIT 1, or write IN in "
      "place of =",
      text_of(arguments[1]));
  if (note != nullptr) {
    *note = message;
    return;
  }
  sqlite3_result_error(context, message.c_str(), -1);
  sqlite3_result_error_code(context, SQLITE_NOTFOUND);  // see Select::explain()
}

// With ORDER BY or LIMIT, its author has chosen the row.
bool may_give_any_row(const SelectTree& tree) {
  if (tree.has_limit || !tree.order.empty()) return false;
  const SelectCore& core = tree.cores.front();
  const auto aggregates = [](const ResultItem& each) { return find_part(each.expression, is_aggregate) != nullptr; };
  return tree.cores.size() > 1 || !core.group.empty() ||
         (!core.from.empty() && std::ranges::none_of(core.results, aggregates));
}

// What json_extract() gives would turn from nested JSON into a text on its way through the check.
bool may_give_nested_json(const Expression& subquery) {
  return subquery.kind == Kind::from_json &&
         !is_operation(plain(subquery.select->cores.front().results.front().expression), {"->>"});
}

std::vector<const Expression*> subqueries_to_check(const SelectTree& tree) {
  std::vector<const Expression*> found;
  std::set<const Expression*> sets;  // An operation is visited before its operands.
  for_each_expression(tree, [&](const Expression& each) {
    if (is_operation(each, {"in", "exists"})) sets.insert(&plain(each.operands.back()));
    if (each.select && !sets.contains(&each) && may_give_any_row(*each.select) && !may_give_nested_json(each))
      found.push_back(&each);
  });
  return found;
}

}  // namespace

void add_row_check(sqlite::Database& database, std::string* note) {
  add_function(database, "is_only_row", 2, call_is_only_row, note);
}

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
  if (expression.form == Expression::Form::cast && expression.name.starts_with("bool"))
    draft.call("noted_truth", expression.operands[0]);
  if (!draft.query.is_question()) return Ok{};
  TRY(check_concatenation(draft, expression));
  TRY(check_random(draft, expression));
  if (is_operation(expression, {"/", "%"})) draft.call("noted_divisor", expression.operands[1]);
  // A modifier such as '3.0 days' is as good as '3 days'.
  if (makes_text(expression) && (parent == nullptr || !is_date_function(*parent)))
    for (const Expression& operand : expression.operands)
      if (is_numeric(operand.kind)) draft.call("noted_text", operand);
  return Ok{};
}

// The value passes as a plain column, which keeps its affinity. Older versions of SQLite cannot nest a subquery more
// deeply if it uses an aggregate of the SELECT around it, so that one stays unchecked.
void require_single_rows(Draft& draft, sqlite::Database& database, sqlite::Statement& statement) {
  // A file that has stopped at the first of many equal rows must not become slow.
  const bool samples = !draft.query.is_question();
  for (const Expression* subquery : subqueries_to_check(*draft.tree)) {
    std::string quoted;
    for (const char letter : draft.written(*subquery))
      quoted.append(letter == '\'' ? 2 : 1, letter == '\n' ? ' ' : letter);
    draft.replace(subquery->first,
                  fmt::format("(SELECT * FROM (SELECT DISTINCT * FROM ({}", samples ? "SELECT * FROM (" : ""));
    draft.replace(subquery->last, fmt::format("{}) LIMIT 2) GROUP BY NULL HAVING is_only_row(count(*), '{}'))",
                                              samples ? ") LIMIT 4" : "", quoted));
    if (auto checked = database.prepare(draft.text())) {
      statement = std::move(*checked);
    } else {
      draft.replace(subquery->first, "(");
      draft.replace(subquery->last, ")");
    }
  }
}

}  // namespace edgelog::streams
