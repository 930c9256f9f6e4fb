#pragma once
// The tree of a SELECT in SQLite's grammar (https://sqlite.org/lang_select.html). SQLite shows no tree of its own. It
// explains the mistakes in a text, so this parser takes any text and reports no errors.
#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "streams/query/function_table.h"
#include "streams/query/tokens.h"

namespace edgelog::streams {

// Of a number that is a point in time, such as time_ms.
enum class TimeUnit : unsigned char { none, milliseconds, seconds, days, calendar_days };

// How the texts of a date or a point in time are written. `mixed` is any other form, or several.
enum class DateForm : unsigned char { none, day, minute, second, instant, mixed };

struct Expression;
struct FromItem;
struct SelectTree;

struct TokenRange {
  std::size_t first = 0, last = 0;
};

// The fields whose value a column has; see field_origins.h. Each is a topic, and a path in lower case.
using FieldOrigins = std::set<std::pair<std::string, std::string>>;

struct Column {
  std::string name;  // as SQLite spells it
  Kind kind = Kind::unknown;
  enum class Origin : unsigned char { computed, topic, table } origin = Origin::computed;
  std::string table = {}, stored_name = {};           // where it is stored, unless it is computed
  bool hidden = false;                                // from SELECT *
  const Expression* extraction = nullptr;             // the json_extract() of a subquery that gives it
  bool has_whole_numbers = false, has_dates = false;  // as Field::Guess says, for a column of a CSV table
  bool is_reading = false;                            // a device may write it as 27 now and as 27.5 next
  TimeUnit unit = TimeUnit::none;
  DateForm date_form = DateForm::none;
  bool is_carried = false;  // its values may come from a table or from previous(), and so from no record
  FieldOrigins fields = {};

  bool is_of_topic(std::string_view stored) const { return origin == Origin::topic && stored_name == stored; }
};

struct Expression : TokenRange {
  enum class Form : unsigned char { number, text, null, column, star, call, operation, cast, choice, subquery, list };

  Form form = Form::null;
  // In lower case: the column, function, operator or type. Negations such as NOT IN and IS NOT have `negated` instead.
  // The name of a CASE is "case of" if it has a subject. A literal has its text here, as it was written.
  std::string name;
  std::string table;  // before a column or a star
  std::vector<Expression> operands;
  std::vector<Expression> filter, partition, order;  // the clauses of a call
  std::unique_ptr<SelectTree> select;                // of a subquery
  bool negated = false, over = false;

  // The resolver fills in the rest.
  Kind kind = Kind::unknown;
  const FromItem* item = nullptr;
  const Column* column = nullptr;
  bool correlated = false;              // the column is one of an enclosing SELECT
  const Expression* aliased = nullptr;  // if a column's name is that of a result

  bool is(Form wanted, std::string_view called) const { return form == wanted && name == called; }
};

// Its tokens include the alias.
struct FromItem : TokenRange {
  std::string name, alias;  // the alias is the name if there is none
  std::string join_alias;   // of the join in parentheses that the item is part of
  std::unique_ptr<SelectTree> select;
  std::vector<Expression> arguments;   // of a function such as json_each()
  std::vector<std::string> joined_on;  // the names in USING
  bool natural = false;

  // The resolver fills in the rest.
  std::vector<Column> columns;
  bool is_topic = false;
  bool is_subquery = false;  // also by its name in WITH, except inside itself
};

struct ResultItem {
  Expression expression;
  std::optional<std::size_t> alias;  // its token
};

// A SELECT without WITH, UNION and ORDER BY, or one row of VALUES.
struct SelectCore : TokenRange {
  std::vector<ResultItem> results;
  std::vector<FromItem> from;
  std::vector<Expression> conditions;  // ON and WHERE
  std::vector<Expression> group, having;
  std::vector<Expression> windows;  // the definitions in WINDOW, each as a call without a name
  bool is_values = false;

  bool has(const FromItem* item) const {
    return std::ranges::count(from, item, [](auto& each) { return &each; }) > 0;
  }
};

struct SelectTree {
  struct With {
    std::string name;
    std::vector<std::string> columns;  // empty: those of its SELECT
    std::unique_ptr<SelectTree> select;
    bool is_entered = false, is_resolved = false;  // by the resolver
  };
  std::vector<With> with;
  std::vector<SelectCore> cores;
  std::vector<Expression> order;
  bool has_limit = false;
  std::vector<Column> columns;  // the resolver fills in these two
  bool is_recursive = false;
};

// Nothing if the parser does not know the statement's syntax. A 'text' that stands for a name becomes one in `tokens`.
std::optional<SelectTree> parse_select(std::string_view sql, std::vector<Token>& tokens);
// The tables that a SELECT reads, as it spells them, apart from those that it defines in WITH.
std::vector<std::string> tables_named(std::string_view sql);
// Calls `visit` for each expression, also for those in subqueries.
void for_each_expression(const SelectTree& tree, const std::function<void(const Expression&)>& visit);

// The expression itself or the first operand, at any depth, for which `wanted` holds. Null if there is none.
template <class Wanted>
const Expression* find_part(const Expression& expression, const Wanted& wanted) {
  if (wanted(expression)) return &expression;
  for (const Expression& operand : expression.operands)
    if (const Expression* found = find_part(operand, wanted)) return found;
  return nullptr;
}

}  // namespace edgelog::streams
