#include "streams/sql/pitfalls.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>

#include "streams/sql/compile.h"
#include "streams/sql/tokens.h"

namespace edgelog::streams {
namespace {

using Tokens = std::span<const Token>;

bool calls_aggregate(Tokens rest) {
  return rest.size() > 1 && rest[1].is("(") &&
         rest[0].is_any({"avg", "count", "group_concat", "json_group_array", "json_group_object", "max", "min",
                         "string_agg", "sum", "total", "latest", "earliest", "median", "percentile", "stddev"});
}

// The tokens before the first one outside parentheses for which `ends` is true.
Tokens tokens_until(Tokens rest, const auto& ends) {
  std::size_t count = 0;
  for (int depth = 0; count < rest.size() && (depth > 0 || !ends(rest[count])); ++count)
    depth += int{rest[count].is("(")} - int{rest[count].is(")")};
  return rest.first(count);
}

// `rest` begins with "(".
std::size_t parenthesised_size(Tokens rest) {
  return std::min(rest.size(), tokens_until(rest.subspan(1), [](const Token& t) { return t.is(")"); }).size() + 2);
}

std::vector<Tokens> split_at_commas(Tokens list) {
  std::vector<Tokens> items;
  while (!list.empty()) {
    items.push_back(tokens_until(list, [](const Token& token) { return token.is(","); }));
    list = list.subspan(std::min(list.size(), items.back().size() + 1));
  }
  return items;
}

// NAME or TABLE.NAME
bool is_column(Tokens expression) {
  return (expression.size() == 1 || (expression.size() == 3 && expression[1].is("."))) && expression.front().is_name &&
         expression.back().is_name;
}

// One SELECT, of a compound or a subquery too.
class Clauses {
 public:
  explicit Clauses(Tokens rest) {
    const auto ends = [](const Token& t) { return t.is_any({")", ";", "union", "except", "intersect"}); };
    const auto begins = [](const Token& t) { return t.is_any({"from", "where", "group", "having", "order", "limit"}); };
    for (rest = tokens_until(rest, ends); !rest.empty();) {
      const Tokens body = tokens_until(rest.subspan(1), begins);
      bodies_.emplace(rest[0].text, body.subspan(rest[0].is("group") && !body.empty() ? 1 : 0));
      rest = rest.subspan(body.size() + 1);
    }
  }

  Tokens operator[](const std::string& keyword) const {
    return bodies_.contains(keyword) ? bodies_.at(keyword) : Tokens();
  }

 private:
  std::map<std::string, Tokens> bodies_;
};

struct ResultColumn {
  explicit ResultColumn(Tokens item) : expression(item) {
    if (item.size() > 2 && item[item.size() - 2].is("as")) {
      expression = item.first(item.size() - 2);
      name = &item.back();
    } else if (item.size() > 1 && item[item.size() - 2].is(")") && item.back().is_name && !item.back().is("end")) {
      expression = item.first(item.size() - 1);
      name = &item.back();
    } else if (is_column(item)) {
      name = &item.back();
    }
  }

  bool renames() const { return name != nullptr && !(is_column(expression) && expression.back().text == name->text); }

  Tokens expression;
  const Token* name = nullptr;
};

// The first use of `name` without a table, outside aggregates and subqueries.
const Token* find_bare(Tokens rest, const std::string& name) {
  for (std::size_t i = 0; i < rest.size(); ++i) {
    const bool last = i + 1 == rest.size();
    if (calls_aggregate(rest.subspan(i)) || (!last && rest[i].is("filter") && rest[i + 1].is("(")))
      i += parenthesised_size(rest.subspan(i + 1));
    else if (!last && rest[i].is("(") && rest[i + 1].is("select"))
      i += parenthesised_size(rest.subspan(i)) - 1;
    else if (rest[i].is_name && rest[i].text == name && (i == 0 || !rest[i - 1].is(".")) &&
             (last || !rest[i + 1].is_any({".", "("})))
      return &rest[i];
  }
  return nullptr;
}

// An alias cannot be used among the result columns, so SQLite accepts the name there only if an input has it.
bool is_input_column(sqlite::Database& database, const Query& query, const ResultColumn& column) {
  const Token& after_expression = *std::to_address(column.expression.end());
  std::string sql = query.sql;
  sql.insert(after_expression.at, " || " + identifier(column.name->text) + ' ');
  return static_cast<bool>(database.prepare(sql));
}

// In GROUP BY and HAVING, an input column hides an alias of the same name.
Status check_alias(sqlite::Database& database, const Query& query, const Clauses& clauses, const ResultColumn& column) {
  if (!column.renames()) return Ok{};
  const std::string& name = column.name->text;
  const Token* use = find_bare(clauses["having"], name);
  for (const Tokens term : split_at_commas(clauses["group"]))
    if (term.size() == 1 && term[0].is_name && term[0].text == name) use = term.data();
  if (use == nullptr || !is_input_column(database, query, column)) return Ok{};
  return query.sql_error(Code::invalid,
                         fmt::format("{0} names both a result column and an input column, and SQLite would take the "
                                     "input; repeat the result's expression here, or write TABLE.{0}",
                                     name),
                         use->at);
}

// A window function with an empty OVER () needs no sorting, so the query plan does not show it.
bool spans_records(const Query& query, const Clauses& clauses) {
  const auto names_topic = [&](const Token& token) {
    return token.is_name && std::ranges::any_of(query.sources, [&](const Source& source) {
             return sqlite3_stricmp(source.name.c_str(), token.text.c_str()) == 0;
           });
  };
  const Tokens list = clauses["select"];
  const auto calls_over = [](const Token& first, const Token& second) { return first.is("over") && second.is("("); };
  return std::ranges::adjacent_find(list, calls_over) != list.end() &&
         std::ranges::any_of(clauses["from"], names_topic);
}

}  // namespace

Status check_pitfalls(sqlite::Database& database, const Query& query) {
  const std::vector<Token> tokens = tokens_of(query.sql);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens[i].is("select")) continue;
    const Clauses clauses(Tokens(tokens).subspan(i));
    if (!query.windows && spans_records(query, clauses)) return needs_window(query, "has a function with OVER");
    for (const Tokens item : split_at_commas(clauses["select"])) {
      const ResultColumn column(item);
      if (query.windows && column.renames() && column.name->text == "window_start_ms")
        return query.sql_error(Code::invalid, "each result gets its window's window_start_ms; choose another name",
                               column.name->at);
      TRY(check_alias(database, query, clauses, column));
    }
  }
  return Ok{};
}

}  // namespace edgelog::streams
