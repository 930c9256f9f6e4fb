#include "streams/ask/named_sites.h"

#include <algorithm>
#include <utility>

#include "common/sites/key_tags.h"
#include "common/text/strings.h"
#include "streams/ask/topic_use.h"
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
  const std::string_view name = sites::path_of(fixed);
  if (name.empty() || ((is_start || fixed != whole) && name == fixed)) return {};
  return {{without_doubled_quotes(name)}};
}

class WhereReader {
 public:
  explicit WhereReader(const TopicUse& use) : use_(use) {}

  NamedSites read() const { return use_.where() == nullptr ? NamedSites{} : sites_in(*use_.where()); }

 private:
  NamedSites compared(const Expression& subject, const Expression& literal, std::string_view wildcards = "") const {
    const bool is_site = use_.is_column(subject, "site");
    const bool is_start = calls(subject, {"substr", "substring"}) && subject.operands.size() == 3 &&
                          use_.is_column(subject.operands[0], "key") &&
                          subject.operands[1].is(Expression::Form::number, "1");
    if (!is_site && !is_start && !use_.is_column(subject, "key")) return {};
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

  const TopicUse& use_;
};

Names either_of(Names one, Names other) {
  if (one.empty() || other.empty()) return {};
  one.merge(other);
  return one;
}

Names device_compared(const TopicUse& use, const Expression& subject, const Expression& literal) {
  const std::string_view written = literal_text(literal);
  if (written.empty()) return {};
  if (use.is_column(subject, "key")) return {without_doubled_quotes(written.substr(written.find('/') + 1))};
  return use.is_column(subject, "device") ? Names{without_doubled_quotes(written)} : Names{};
}

Names devices_in(const TopicUse& use, const Expression& enclosed) {
  const Expression& condition = plain(enclosed);
  if (condition.form != Expression::Form::operation || condition.negated || condition.operands.size() != 2) return {};
  const Expression &left = condition.operands[0], &right = condition.operands[1];
  if (condition.name == "and") {
    const Names first = devices_in(use, left);
    return first.empty() ? devices_in(use, right) : first;
  }
  if (condition.name == "or") return either_of(devices_in(use, left), devices_in(use, right));
  if (condition.name == "=")
    return is_text_literal(left) ? device_compared(use, right, left) : device_compared(use, left, right);
  if (condition.name != "in" || right.form != Expression::Form::list || right.operands.empty()) return {};
  Names all = device_compared(use, left, right.operands.front());
  for (const Expression& each : right.operands) all = either_of(std::move(all), device_compared(use, left, each));
  return all;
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

NamedSites sites_named(std::string_view sql, std::string_view topic) {
  std::optional<NamedSites> all;
  for_each_use(sql, topic, [&](const TopicUse& use) {
    const NamedSites found = WhereReader(use).read();
    all = either_of(all.value_or(found), found);
  });
  if (all && all->any_case)
    for (const std::string& each : std::exchange(all->names, {})) all->names.insert(text::lower_case(each));
  return all.value_or(NamedSites{});
}

Names devices_named(std::string_view sql, std::string_view topic) {
  std::optional<Names> all;
  for_each_use(sql, topic, [&](const TopicUse& use) {
    const Names found = use.where() == nullptr ? Names{} : devices_in(use, *use.where());
    all = either_of(all.value_or(found), found);
  });
  return all.value_or(Names{});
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
