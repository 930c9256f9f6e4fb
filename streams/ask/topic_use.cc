#include "streams/ask/topic_use.h"

#include <algorithm>
#include <set>
#include <span>

#include "common/text/strings.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

// It leaves out the subqueries of expressions, where a name may be that of an enclosing SELECT.
void collect_outer_cores(const SelectTree& tree, std::vector<const SelectCore*>& cores) {
  for (const SelectTree::With& with : tree.with) collect_outer_cores(*with.select, cores);
  for (const SelectCore& core : tree.cores) {
    cores.push_back(&core);
    for (const FromItem& item : core.from)
      if (item.select) collect_outer_cores(*item.select, cores);
  }
}

// The tokens that name a column, a result, or a table of `cores`.
std::set<std::size_t> understood_names(const SelectTree& tree, const std::vector<Token>& tokens,
                                       const std::vector<const SelectCore*>& cores) {
  std::set<std::size_t> understood;
  for_each_expression(tree, [&](const Expression& each) {
    if (each.form == Expression::Form::column && !tokens[each.first - 1].is("in")) understood.insert(each.last);
  });
  for (const SelectCore* core : cores) {
    for (const ResultItem& result : core->results)
      if (result.alias) understood.insert(*result.alias);
    for (const FromItem& item : core->from) understood.insert(item.first);
  }
  return understood;
}

}  // namespace

const Expression* TopicUse::where() const {
  if (core.conditions.empty() || !tokens[core.conditions.back().first - 1].is("where")) return nullptr;
  return &core.conditions.back();
}

bool TopicUse::is_column(const Expression& expression, std::string_view name) const {
  const Expression& column = plain(expression);
  if (!column.is(Expression::Form::column, name)) return false;
  if (!column.table.empty())
    return column.table == item.alias && std::ranges::count(core.from, item.alias, &FromItem::alias) == 1;
  const auto is_alias = [&](const ResultItem& result) { return result.alias && tokens[*result.alias].text == name; };
  if (std::ranges::any_of(core.results, is_alias)) return false;
  const auto shares_it = [&](const FromItem& other) { return std::ranges::count(other.joined_on, name) > 0; };
  return &item == &core.from.front() && std::ranges::all_of(std::span(core.from).subspan(1), shares_it) &&
         std::ranges::none_of(tokens, [](const Token& token) { return token.is_any({"right", "full"}); });
}

void for_each_use(std::string_view sql, std::string_view topic, const std::function<void(const TopicUse&)>& visit) {
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree) return;
  const std::string name = text::lower_case(topic);
  std::vector<const SelectCore*> cores;
  collect_outer_cores(*tree, cores);
  const std::set<std::size_t> understood = understood_names(*tree, tokens, cores);
  for (std::size_t i = 0; i + 1 < tokens.size(); ++i)
    if (tokens[i].is_name && tokens[i].text == name && !tokens[i + 1].is(".") && !understood.contains(i)) return;
  for (const SelectCore* core : cores)
    for (const FromItem& item : core->from)
      if (item.name == name) visit({tokens, *core, item});
}

std::string without_doubled_quotes(std::string_view text) {
  std::string single(text);
  for (std::size_t at = single.find("''"); at != std::string::npos; at = single.find("''", at + 1)) single.erase(at, 1);
  return single;
}

}  // namespace edgelog::streams
