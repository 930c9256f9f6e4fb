#include "streams/ask/named_sites.h"

#include <algorithm>
#include <span>
#include <utility>

#include "common/sites/key_tags.h"
#include "common/text/strings.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

constexpr std::string_view like_wildcards = "%_\\";

NamedSites either_of(NamedSites one, NamedSites other) {
  if (one.names.empty() || other.names.empty()) return {};
  one.names.merge(other.names);
  one.by_column |= other.by_column;
  one.any_case |= other.any_case;
  return one;
}

// `is_start`: the key only begins with the text.
NamedSites site_in_literal(const Expression& literal, std::string_view wildcards, bool is_start) {
  const std::string_view whole = literal_text(literal), fixed = whole.substr(0, whole.find_first_of(wildcards));
  std::string name(sites::path_of(fixed));
  if (name.empty() || ((is_start || fixed != whole) && name == fixed)) return {};
  for (std::size_t at = name.find("''"); at != std::string::npos; at = name.find("''", at + 1)) name.erase(at, 1);
  return {{name}};
}

// Reads the WHERE of one SELECT for one of its tables. Each condition that it knows is false for the NULLs of an outer
// join, so the kind of a join does not matter.
class WhereReader {
 public:
  WhereReader(const std::vector<Token>& tokens, const SelectCore& core, const FromItem& item)
      : tokens_(tokens), core_(core), item_(item) {}

  NamedSites read() const {
    if (core_.conditions.empty() || !tokens_[core_.conditions.back().first - 1].is("where")) return {};
    return sites_in(core_.conditions.back());
  }

 private:
  // A result or another table's column of that name would win.
  bool is_column(const Expression& expression, std::string_view name) const {
    const Expression& column = plain(expression);
    if (!column.is(Expression::Form::column, name)) return false;
    if (!column.table.empty())
      return column.table == item_.alias && std::ranges::count(core_.from, item_.alias, &FromItem::alias) == 1;
    const auto is_alias = [&](const ResultItem& result) { return result.alias && tokens_[*result.alias].text == name; };
    if (std::ranges::any_of(core_.results, is_alias)) return false;
    const auto shares_it = [&](const FromItem& other) { return std::ranges::count(other.joined_on, name) > 0; };
    return &item_ == &core_.from.front() && std::ranges::all_of(std::span(core_.from).subspan(1), shares_it) &&
           std::ranges::none_of(tokens_, [](const Token& token) { return token.is_any({"right", "full"}); });
  }

  NamedSites compared(const Expression& subject, const Expression& literal, std::string_view wildcards = "") const {
    const bool is_site = is_column(subject, "site");
    const bool is_start = calls(subject, {"substr", "substring"}) && subject.operands.size() == 3 &&
                          is_column(subject.operands[0], "key") &&
                          subject.operands[1].is(Expression::Form::number, "1");
    if (!is_site && !is_start && !is_column(subject, "key")) return {};
    NamedSites found = site_in_literal(literal, wildcards, is_start);
    found.by_column = is_site && !found.names.empty();
    found.any_case = wildcards == like_wildcards;
    return found;
  }

  NamedSites sites_in(const Expression& enclosed) const {
    const Expression& condition = plain(enclosed);
    if (condition.form != Expression::Form::operation || condition.negated || condition.operands.size() != 2) return {};
    const Expression &left = condition.operands[0], &right = condition.operands[1];
    if (condition.name == "and") {
      const NamedSites first = sites_in(left);
      return first.names.empty() ? sites_in(right) : first;
    }
    if (condition.name == "or") return either_of(sites_in(left), sites_in(right));
    if (condition.name == "=" || condition.name == "is")
      return is_text_literal(left) ? compared(right, left) : compared(left, right);
    if (condition.name == "like") return compared(left, right, like_wildcards);
    if (condition.name == "glob") return compared(left, right, "*?[");
    if (condition.name != "in" || right.form != Expression::Form::list || right.operands.empty()) return {};
    NamedSites all = compared(left, right.operands.front());
    for (const Expression& each : right.operands) all = either_of(std::move(all), compared(left, each));
    return all;
  }

  const std::vector<Token>& tokens_;
  const SelectCore& core_;
  const FromItem& item_;
};

// It leaves out the subqueries of expressions, where a name may be that of an enclosing SELECT.
void for_each_outer_core(const SelectTree& tree, const std::function<void(const SelectCore&)>& visit) {
  for (const SelectTree::With& with : tree.with) for_each_outer_core(*with.select, visit);
  for (const SelectCore& core : tree.cores) {
    visit(core);
    for (const FromItem& item : core.from)
      if (item.select) for_each_outer_core(*item.select, visit);
  }
}

}  // namespace

bool NamedSites::has(std::string_view key) const {
  if (names.empty()) return true;
  const std::string lower = any_case ? text::lower_case(key) : std::string();
  if (any_case) key = lower;
  for (std::size_t end = key.find('/'); end != std::string_view::npos; end = key.find('/', end + 1))
    if (names.contains(key.substr(0, end))) return true;
  return names.contains(key);
}

bool NamedSites::meets(std::string_view site) const {
  const std::string path = any_case ? text::lower_case(site) : std::string(site);
  return has(site) || std::ranges::any_of(names, [&](const std::string& name) { return sites::is_within(path, name); });
}

// Each token with the topic's name must be understood, so a use in any other place makes it read everything.
NamedSites sites_named(std::string_view sql, std::string_view topic) {
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree) return {};
  const std::string name = text::lower_case(topic);
  std::set<std::size_t> understood;
  std::optional<NamedSites> all;
  for_each_expression(*tree, [&](const Expression& each) {
    if (each.form == Expression::Form::column && !tokens[each.first - 1].is("in")) understood.insert(each.last);
  });
  for_each_outer_core(*tree, [&](const SelectCore& core) {
    for (const ResultItem& result : core.results)
      if (result.alias) understood.insert(*result.alias);
    for (const FromItem& item : core.from) {
      if (item.name != name) continue;
      understood.insert(item.first);
      const NamedSites found = WhereReader(tokens, core, item).read();
      all = either_of(all.value_or(found), found);
    }
  });
  for (std::size_t i = 0; i + 1 < tokens.size(); ++i)
    if (tokens[i].is_name && tokens[i].text == name && !tokens[i + 1].is(".") && !understood.contains(i)) return {};
  if (all && all->any_case)
    for (const std::string& each : std::exchange(all->names, {})) all->names.insert(text::lower_case(each));
  return all.value_or(NamedSites{});
}

bool may_answer_without_records(std::string_view sql) {
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree || std::ranges::count_if(tokens, [](const Token& each) { return each.is_any({"select", "values"}); }) > 1)
    return true;
  bool aggregates = false;
  for_each_expression(*tree, [&](const Expression& each) { aggregates |= is_aggregate(each); });
  return aggregates && tree->cores.front().group.empty();
}

}  // namespace edgelog::streams
