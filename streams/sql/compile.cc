#include "streams/sql/compile.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/log.h"
#include "common/text/strings.h"
#include "streams/query/counter_calls.h"
#include "streams/sql/api.h"
#include "streams/sql/other_dialects.h"
#include "streams/sql/rules.h"
#include "streams/sql/source_table.h"

namespace edgelog::streams {
namespace {

constexpr std::string_view only_select =
    "expected one SELECT: a query only reads, and its results go to the topic `to`";

int authorize(void* data, int action, const char* first, const char* second, const char*, const char*) {
  auto& compiled = *static_cast<Compiled*>(data);
  if (action == SQLITE_READ) compiled.reads.emplace(first, second == nullptr ? "" : second);
  if (action != SQLITE_FUNCTION)
    return action == SQLITE_SELECT || action == SQLITE_READ || action == SQLITE_RECURSIVE ? SQLITE_OK : SQLITE_DENY;
  const std::string_view function = second;
  compiled.uses_previous |= function == "previous";
  return has_trait(function, Trait::forbidden) ? SQLITE_DENY : SQLITE_OK;
}

std::string known_columns(sqlite::Database& database) {
  auto list = database.prepare(
      "SELECT group_concat(t.name || '(' || (SELECT group_concat(c.name, ', ') FROM pragma_table_xinfo(t.name) c) || "
      "')', ', ') "
      "FROM sqlite_schema t WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite%'");
  return list && list->step() ? std::string(list->text(0)) : "";
}

std::string hint_for(sqlite::Database& database, std::string_view message) {
  if (message.starts_with("no such column"))
    return fmt::format(
        "declare each field in `from`, and put text in 'single quotes'. The query has {}, and each topic "
        "also has {}",
        known_columns(database), event_column_names);
  if (message.starts_with("no such table"))
    return "declare it in `from` or `tables`. The query has " + known_columns(database);
  if (message.ends_with("function local_time()") || message.ends_with("function local_hour()"))
    return "it takes time_ms and a zone such as 'Europe/Amsterdam', unless the query has a `zone`";
  if (message.starts_with("DISTINCT is not supported for window"))
    return "count in a subquery with GROUP BY, and join that";
  if (message.ends_with("function trunc()")) return "to cut off after one digit, write trunc(x * 10) / 10.0";
  if (message.starts_with("ambiguous")) return "write TABLE.COLUMN";
  if (message == "parser stack overflow") return "nest fewer functions, brackets or subqueries";
  if (message.starts_with("row value misused")) return "to count pairs, write count(DISTINCT json_array(a, b))";
  if (text::lower_case(message).starts_with("near \"offset\"")) return "OFFSET needs a LIMIT: write LIMIT -1 OFFSET 10";
  if (message.starts_with("no such function")) return "a query has SQLite's functions, and " + advertised_functions();
  return "the dialect is SQLite's; a name with '-' or '.', or that is a keyword, needs \"double quotes\"";
}

// Whether the unknown column is consumption() of a field that no topic has.
bool counts_unknown_field(const Query& query, const std::string& column) {
  const auto is_counted = [&](const Field& field) {
    return column.ends_with(fmt::format("({})", text::lower_case(field.name)));
  };
  const auto has_it = [&](const Source& source) { return std::ranges::any_of(source.declared, is_counted); };
  return column.ends_with(')') && std::ranges::none_of(query.sources, has_it);
}

// For names that exist, but not in the way that the SELECT asks for them.
std::string hint_for_name(const Query& query, std::string_view message) {
  if (query.is_question() && counts_unknown_field(query, unknown_column_in(message))) return {};
  if (unknown_column_in(message).find("consumption(") != std::string::npos ||
      message.find("consumption_in_doubt") != std::string_view::npos || message.ends_with("function: consumption"))
    return "consumption() takes the plain name of a field of a topic in `from`, in the SELECT that reads that topic, "
           "and needs a window without sessions: SELECT key, sum(consumption(energy_wh)) / 1000 FROM energy GROUP BY "
           "key";
  if (missing_event_column(message))
    return "a subquery or WITH passes on only what it selects, and * leaves this column out; name it there too";
  const std::string name = unknown_column_in(message);
  const std::size_t dot = name.find('.');
  for (const Source& source : query.sources)
    for (const Field& field : source.declared)
      if (dot != std::string::npos && field.type == Type::json && text::lower_case(field.name) == name.substr(0, dot))
        return fmt::format("for a nested value write {} ->> '$.{}'", field.name,
                           message.substr(message.find('.') + 1, name.size() - dot - 1));
  return {};
}

Error no_select(const Query& query) {
  return query.sql_error(query.is_question() ? malformed_select : Code::invalid, only_select);
}

// SQLite has one code for all mistakes in a statement.
bool is_malformed(std::string_view message) {
  return message.ends_with("syntax error") || message.starts_with("incomplete input") ||
         message.starts_with("unrecognized token") || message.starts_with("no such function");
}

Error explain_failure(sqlite::Database& database, const Query& query) {
  const std::string message = sqlite3_errmsg(database.handle());
  const int code = sqlite3_errcode(database.handle()), offset = sqlite3_error_offset(database.handle());
  if (code == SQLITE_AUTH || message.ends_with("may not be modified")) return no_select(query);
  // Where SQLite gives no position, its message often ends with the name that it means.
  const std::size_t at =
      offset >= 0 ? static_cast<std::size_t>(offset) : query.sql.find(message.substr(message.rfind(' ') + 1));
  std::string what = message;
  const std::string of_name = hint_for_name(query, message), of_dialect = advice_on_other_dialects(query.sql);
  for (const std::string* advice : {&of_name, &of_dialect})
    if (!advice->empty()) what += "; " + *advice;
  Code kind = query.is_question() && is_malformed(message) ? malformed_select : Code::invalid;
  if (of_name.empty() && query.is_question() && message.starts_with("no such column"))
    kind = unknown_column;
  else if (of_name.empty() &&
           (of_dialect.empty() || message.starts_with("no such column") || message.starts_with("ambiguous")))
    what += "; " + hint_for(database, message);
  return query.sql_error(kind, what, at == std::string::npos ? 0 : at);
}

struct PlanStep {
  std::int64_t id = 0, parent = 0;
  std::string detail;
  bool reads_topic() const { return detail.find(source_plan_mark) != std::string::npos; }
};

std::vector<PlanStep> plan_of(sqlite::Database& database, const std::string& sql) {
  std::vector<PlanStep> steps;
  if (auto plan = database.prepare("EXPLAIN QUERY PLAN " + sql))
    for (auto row = plan->step(); row && *row; row = plan->step())
      steps.push_back({plan->integer(0), plan->integer(1), std::string(plan->text(3))});
  return steps;
}

// Whether a SELECT that reads an input topic, or one around it, groups or sorts. Subqueries on tables may.
bool orders_records(const std::vector<PlanStep>& plan) {
  std::map<std::int64_t, std::int64_t> parents;
  std::set<std::int64_t> reading;
  for (const PlanStep& step : plan) {
    std::int64_t parent = parents[step.id] = step.parent;
    if (step.detail.starts_with("USE TEMP B-TREE") && reading.contains(parent)) return true;
    while (step.reads_topic() && reading.insert(parent).second) parent = parents[parent];
  }
  return false;
}

// Whether input topics are read twice, other than by the parts of a compound SELECT such as UNION ALL.
bool joins_records(const std::vector<PlanStep>& plan) {
  std::map<std::int64_t, PlanStep> steps;
  std::set<std::int64_t> reading;
  for (const PlanStep& step : plan) {
    std::int64_t id = (steps[step.id] = step).id;
    // A RIGHT JOIN makes a second pass over the same table.
    if (!step.reads_topic() || steps[step.parent].detail.starts_with("RIGHT-JOIN")) continue;
    while (id != 0 && reading.insert(id).second) id = steps[id].parent;
    if ((id != 0 || !reading.insert(0).second) && steps[id].detail != "COMPOUND QUERY") return true;
  }
  return false;
}

// An aggregate without GROUP BY shows only in the bytecode: it steps inside the loop over an input topic, and is read
// after that loop.
bool aggregates_records(sqlite::Database& database, const Query& query) {
  enum { address, opcode, p1, p2, p3, p4 };
  auto code = database.prepare("EXPLAIN " + query.sql);
  if (!code) return false;
  std::int64_t loop_end = 0;
  std::set<std::int64_t> accumulators;
  for (auto row = code->step(); row && *row; row = code->step()) {
    const bool in_loop = code->integer(address) < loop_end;
    if (code->text(opcode) == "VFilter" && code->text(p4) == source_plan_mark)
      loop_end = std::max(loop_end, code->integer(p2));
    if (code->text(opcode) == "AggStep" && in_loop) accumulators.insert(code->integer(p3));
    if (code->text(opcode) == "AggFinal" && !in_loop && accumulators.contains(code->integer(p1))) return true;
  }
  return false;
}

bool is_one_select(sqlite::Database& database, sqlite3_stmt* statement, const std::string& sql) {
  if (statement == nullptr || !sqlite3_stmt_readonly(statement) || sqlite3_stmt_isexplain(statement) != 0) return false;
  const auto second = database.prepare(sql.substr(std::string_view(sqlite3_sql(statement)).size()));
  return sqlite3_column_count(statement) > 0 && second && second->handle() == nullptr;
}

Status check_without_window(sqlite::Database& database, const Query& query, const ColumnNames& reads) {
  const std::vector<PlanStep> plan = plan_of(database, query.sql);
  if (orders_records(plan) || aggregates_records(database, query))
    return needs_window(query, "groups, aggregates or sorts");
  if (joins_records(plan)) return needs_window(query, "compares records with each other");
  for (const Source& source : query.sources)
    if (reads.contains({source.name, "window_start_ms"}))
      return needs_window(query, "reads window_start_ms (in another query's results, that is time_ms)");
  return Ok{};
}

// The topic must be the outermost loop, and nothing may carry over from one of its records to the next.
bool takes_batches(sqlite::Database& database, const Compiled& compiled) {
  const std::string sql = sqlite3_sql(compiled.statement.handle());
  const auto carries_over = [](const Token& token) {
    return token.is_any({"limit", "distinct", "over", "right", "full"}) || has_trait(token, Trait::varies);
  };
  if (compiled.uses_previous || std::ranges::any_of(tokens_of(sql), carries_over)) return false;
  const std::vector<PlanStep> plan = plan_of(database, sql);
  return std::ranges::count_if(plan, &PlanStep::reads_topic) == 1 && plan[0].reads_topic();
}

std::vector<ResultField> declared_results(sqlite3_stmt* statement) {
  std::vector<ResultField> results;
  for (int column = 0; column < sqlite3_column_count(statement); ++column) {
    const char* const type = sqlite3_column_decltype(statement, column);
    std::string name = sqlite3_column_name(statement, column);
    if (name == "window_start_ms()" || name == "window_end_ms()") name.resize(name.size() - 2);  // with_window_calls()
    results.push_back(
        {name, type != nullptr && type == json_column_type, sqlite3_stricmp(type, boolean_column_type) == 0});
  }
  return results;
}

// With `alarm`, a result such as `temperature_c > 8` must count as boolean, or each 0 would raise the alarm.
void mark_conditions(const std::vector<ResultItem>& items, std::vector<ResultField>& results) {
  // A star stands for several results, so the items behind it are counted from the end.
  for (std::size_t i = 0, shift = 0; i < items.size() && items.size() <= results.size(); ++i) {
    if (items[i].expression.form == Expression::Form::star) shift = results.size() - items.size();
    results[i + shift].boolean |= is_truth_value(items[i].expression);
  }
}

// If SQLite accepts a SELECT but not its rewritten form, the fault is ours, and must not stop a query that has run.
Status use_rewritten(sqlite::Database& database, Draft& draft, Compiled& compiled) {
  const Query& query = draft.query;
  TRY(rewrite(database, draft));
  if (!query.alarm.empty()) mark_conditions(draft.tree->cores.front().results, compiled.results);
  compiled.locality = compiled.uses_previous ? Locality::fleet : locality_of(draft);
  compiled.doubt = std::move(draft.first_doubt);
  compiled.whole_division = std::move(draft.whole_division);
  add_may_equal(database, draft.joined_expressions.size());
  const std::string rewritten = draft.text();
  if (rewritten.size() > sql_bytes_max)
    return query.sql_error(
        Code::invalid,
        "the SELECT exceeds 1 MiB with its checks, which each nested date function doubles; give one "
        "call several modifiers, as in date(x, '+1 day', '+1 month'), or move long lists to a table");
  auto statement = database.prepare(rewritten);
  if (!statement && draft.merges_partial_rows) return statement.error();
  if (!statement && query.is_question())
    return query.sql_error(Code::invalid, "the SELECT cannot be checked (" + statement.error().what +
                                              "); nest fewer functions, brackets or subqueries");
  if (!statement) {
    LOG(warning,
        "{}: the SELECT runs as it is written, so texts are not converted to numbers, and dates and bare "
        "columns are not checked: {}",
        query.path, statement.error().what);
    return Ok{};
  }
  for (const std::string& sql : draft.joined_expressions) {
    auto values = TAKE(database.prepare(sql));
    compiled.joined_expressions.push_back(std::move(values));
  }
  compiled.statement = std::move(*statement);
  compiled.reads_clock = draft.reads_clock;
  compiled.compared_as_numbers = std::move(draft.compared_as_numbers);
  // With a star over a join in parentheses, the results may only have their declared types.
  if (draft.tree->columns.size() != compiled.results.size()) return Ok{};
  for (std::size_t i = 0; i < compiled.results.size(); ++i) {
    compiled.results[i].json |= draft.tree->columns[i].kind == Kind::json;
    compiled.results[i].boolean |= draft.tree->columns[i].kind == Kind::boolean;
    compiled.results[i].milliseconds = draft.tree->columns[i].unit == TimeUnit::milliseconds;
    compiled.results[i].instant = draft.tree->columns[i].kind == Kind::instant;
    compiled.results[i].carried = draft.tree->columns[i].is_carried;
    compiled.results[i].fields = draft.tree->columns[i].fields;
  }
  return Ok{};
}

}  // namespace

Error needs_window(const Query& query, std::string_view action) {
  return query.sql_error(
      Code::invalid,
      fmt::format(R"(the SELECT {}, but sees one record at a time; add a window, such as window = "5m")", action));
}

Result<Compiled> compile(sqlite::Database& database, const Query& query, std::string& complaint) {
  if (std::string sql = with_counter_columns(query.sql); sql != query.sql) {
    Query changed = query;
    changed.sql = std::move(sql);
    return compile(database, changed, complaint);
  }
  // The first use of a table-valued function counts as a change of the schema.
  TRY(database.execute("SELECT 1 FROM json_each('[]'), json_tree('[]')"));
  Compiled compiled;
  sqlite3_set_authorizer(database.handle(), authorize, &compiled);
  auto prepared = database.prepare(query.sql);
  if (prepared) compiled.statement = std::move(*prepared);
  const bool one_select = prepared && is_one_select(database, compiled.statement.handle(), query.sql);
  sqlite3_set_authorizer(database.handle(), nullptr, nullptr);
  if (!prepared) {
    complaint = sqlite3_errmsg(database.handle());
    const auto sql = query.windows ? with_window_calls(query, complaint) : std::nullopt;
    if (!sql) return explain_failure(database, query);
    Query changed = query;
    changed.sql = *sql;
    return compile(database, changed, complaint);
  }
  if (!one_select) return no_select(query);
  if (compiled.uses_previous && query.windows.every != query.windows.size)
    return query.sql_error(Code::invalid, "previous() needs windows that do not overlap; remove `every`");
  if (sqlite3_bind_parameter_count(compiled.statement.handle()) > 0)
    return query.sql_error(Code::invalid,
                           "a parameter such as ? or :name would be NULL; write its value, or join a table");
  if (!query.windows) TRY(check_without_window(database, query, compiled.reads));
  compiled.results = declared_results(compiled.statement.handle());
  Draft draft(query);
  TRY(use_rewritten(database, draft, compiled));
  compiled.takes_batches = !query.windows && takes_batches(database, compiled);
  require_single_rows(draft, database, compiled.statement);  // Its DISTINCT and LIMIT do not hinder batches.
  return compiled;
}

}  // namespace edgelog::streams
