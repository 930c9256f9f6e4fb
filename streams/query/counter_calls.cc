#include "streams/query/counter_calls.h"

#include <fmt/format.h>
#include <algorithm>
#include "common/meter/fields.h"
#include "common/text/strings.h"
#include "streams/query/calendars.h"
#include "streams/query/function_table.h"
#include "streams/query/keys.h"
#include "streams/query/tokens.h"

namespace edgelog::streams {
namespace {

struct CounterCall {
  std::string function, table, field;  // The table is written with its dot, or is empty.
  std::size_t at = 0, end = 0;
};

std::vector<CounterCall> counter_calls_in(const std::string& sql) {
  if (text::lower_case(sql).find("consumption") == std::string::npos) return {};
  const std::vector<Token> tokens = tokens_of(sql);
  const auto token = [&](std::size_t i) -> const Token& { return tokens[std::min(i, tokens.size() - 1)]; };
  std::vector<CounterCall> all;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!has_trait(token(i), Trait::reads_counter) || !token(i + 1).is("(")) continue;
    const std::size_t name = token(i + 3).is(".") ? i + 4 : i + 2;
    const bool defines_table = token(name + 2).is("as") && token(name + 3).is_any({"(", "materialized", "not"});
    if (!token(name).is_name || !token(name + 1).is(")") || defines_table) continue;
    all.push_back({token(i).text, sql.substr(token(i + 2).at, token(name).at - token(i + 2).at), token(name).text,
                   token(i).at, token(name + 1).end});
  }
  return all;
}

// A SELECT that names the amounts counts them by itself.
void add_amounts(const std::string& sql, Source& source, std::size_t counter) {
  const std::string& name = source.declared[counter].name;
  const meter::Quantity* const quantity = meter::quantity_of(name);
  if (quantity == nullptr || quantity->counter != name) return;
  const auto field = std::ranges::find(source.declared, quantity->interval, &Field::name);
  if (field != source.declared.end() && std::ranges::count(tokens_of(sql), field->name, &Token::text) == 0)
    source.amounts[counter] = static_cast<std::size_t>(field - source.declared.begin());
}

}  // namespace

void read_counters(const config::Table& root, Query& query) {
  const std::vector<CounterCall> all = counter_calls_in(query.sql);
  const Millis silence = read_span(root, "silence", 35 * day_ms);
  if (silence <= 0 || (all.empty() && root.has("silence")))
    root.refuse("silence", R"(a duration such as "35d", beside a SELECT with consumption())");
  if (all.empty() || !query.windows || query.session) return;
  query.silence = silence;
  for (Source& source : query.sources)
    for (std::size_t i = 0; i < source.declared.size() && !source.around; ++i) {
      const std::string name = text::lower_case(source.declared[i].name);
      if (std::ranges::count(all, name, &CounterCall::field) == 0) continue;
      source.counters.push_back(i);
      add_amounts(query.sql, source, i);
      source.silence = silence;
      source.fields.push_back({.name = "consumption(" + name + ")", .type = Type::number, .hidden = true});
      source.fields.push_back({.name = "consumption_in_doubt(" + name + ")", .type = Type::integer, .hidden = true});
    }
}

std::string with_counter_columns(const std::string& sql) {
  std::string changed;
  std::size_t done = 0;
  for (const CounterCall& call : counter_calls_in(sql)) {
    changed += fmt::format(R"({}{}"{}()", sql.substr(done, call.at - done), call.table, call.function);
    for (const char letter : call.field) changed.append(letter == '"' ? 2 : 1, letter);
    changed += ")\"";
    done = call.end;
  }
  return changed + sql.substr(done);
}

}  // namespace edgelog::streams
