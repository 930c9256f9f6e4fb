#pragma once
// A SELECT and its tree while it is rewritten. Changes are attached to tokens, so comments and lines stay as they are.
#include <fmt/format.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "streams/query/query.h"
#include "streams/sql/syntax.h"

namespace edgelog::streams {

using ColumnNames = std::set<std::pair<std::string, std::string>>;  // table, column

// Of a SELECT, as it is written and with the checks that the rules add.
inline constexpr std::size_t sql_bytes_max = 1 << 20;

class Draft {
 public:
  explicit Draft(const Query& of)
      : query(of), tokens(tokens_of(of.sql)), tree(parse_select(of.sql, tokens)), changes_(tokens.size()) {}

  // A later call encloses what earlier ones have added.
  void wrap(TokenRange range, std::string_view before, std::string_view after);
  // Goes inside all that earlier calls have added.
  void wrap_column(const Expression& column, std::string_view before, std::string_view after);
  // Adds `argument` after `call`, with the changes that it has in the end.
  void repeat_argument(const Expression& call, const Expression& argument);
  void call(std::string_view function, const Expression& argument);
  void replace(std::size_t token, std::string text) { changes_[token].instead = std::move(text); }
  void replace(TokenRange range, std::string text);

  std::string_view written(TokenRange range) const;  // by the query's author
  // It ends early once it is longer than sql_bytes_max, since each repeated argument can double it.
  std::string text(TokenRange range) const;
  std::string text() const { return query.sql.substr(0, tokens[0].at) + text({0, tokens.size() - 1}); }
  bool is_changed(TokenRange range) const { return text(range) != written(range); }

  template <class... Values>
  Error refuse(TokenRange range, fmt::format_string<const Values&...> why, const Values&... values) const {
    return query.sql_error(Code::invalid, fmt::format(why, values...), tokens[range.first].at);
  }

  // For a mistake that an earlier release let pass, and with which a query may have been running since.
  template <class... Values>
  Status refuse_if_strict(TokenRange range, fmt::format_string<const Values&...> why, const Values&... values) const {
    return query.strict ? Status(refuse(range, why, values...)) : Status(Ok{});
  }

  const Query& query;
  std::string first_doubt;
  std::string whole_division;  // see Select::check_as_new()
  std::vector<Token> tokens;
  std::optional<SelectTree> tree;               // nothing if the parser does not know the syntax
  ColumnNames compared_as_numbers;              // columns of tables that need an index on comparable()
  std::vector<std::string> joined_expressions;  // see SourceTable
  // For each json_extract() that a subquery selects, how often its value is used in a way that cannot undo keep_json().
  std::map<const Expression*, int> other_uses;
  std::size_t added_columns = 0;     // to subqueries, for joins
  bool reads_instants = false;       // the query is strict, or a topic has event_time or arrival_time
  bool reads_clock = false;          // a SELECT without windows compares 'now' with the time of its record
  bool merges_partial_rows = false;  // As it is written, the SELECT would then count wrongly.

 private:
  struct Change {
    std::string before, instead, after;
    const Expression* repeated = nullptr;  // goes into `after`, at `repeated_at`
    std::size_t repeated_at = 0;
  };
  std::vector<Change> changes_;
};

}  // namespace edgelog::streams
